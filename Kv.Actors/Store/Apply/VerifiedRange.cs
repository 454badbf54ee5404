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
            if (!found.Ok || keysOnly)
            {
                return found;
            }

            PrepareValues(keys, found.Value.Kvs, query.Revision);
            return found;
        }
        catch (LostValueException)
        {
            return KvError.ValueLost;
        }
    }

    /// <summary>Prefetches the values of a range that was read at a revision, and verifies those that can be lost.</summary>
    /// <exception cref="LostValueException">A value is lost.</exception>
    public static void PrepareValues(IKvReader keys, ReadOnlySpan<KeyVersion> versions, long revision)
    {
        ValuePrefetch.Begin(versions);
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
