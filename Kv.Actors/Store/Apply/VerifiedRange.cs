using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Apply;

/// <summary>Reads a range for a response that is encoded while it is sent, when a lost value could only break the connection.</summary>
internal static class VerifiedRange
{
    /// <summary>Reads a range, and verifies those of its values that are superseded and in a file. Only these can be lost.</summary>
    /// <returns>The errors of <see cref="MvccRoot.Range"/>, and <see cref="KvError.ValueLost"/>.</returns>
    public static Outcome<RangeResult> Read(MvccRoot keys, in RangeQuery query, bool keysOnly)
    {
        try
        {
            var found = keys.Range(query);
            return found.Ok ? Verify(keys, found.Value, query.Revision, keysOnly) : found;
        }
        catch (LostValueException)
        {
            return KvError.ValueLost;                          // a sort has read it
        }
    }

    /// <summary>Does the same for a range that was already read at a revision.</summary>
    public static Outcome<RangeResult> Verify(MvccRoot keys, RangeResult range, long revision, bool keysOnly)
    {
        try
        {
            ReadOnlySpan<KeyVersion> versions = keysOnly ? [] : range.Kvs;
            ValuePrefetch.Begin(versions);
            VerifyValues(keys, versions, revision);
            return range;
        }
        catch (LostValueException)
        {
            return KvError.ValueLost;
        }
    }

    /// <summary>Verifies those values of a range that can be lost. The range was read at a revision, or at 0 for the newest.</summary>
    /// <exception cref="LostValueException">A value is lost.</exception>
    public static void VerifyValues(IKvReader keys, ReadOnlySpan<KeyVersion> versions, long revision)
    {
        if (revision > 0)
        {
            ReadSuperseded(keys, versions);
        }
    }

    private static void ReadSuperseded(IKvReader keys, ReadOnlySpan<KeyVersion> versions)
    {
        foreach (var version in versions)
        {
            if (version.InFile is not null && keys.Get(version.Key) != version)
            {
                version.ReadValue();
            }
        }
    }
}
