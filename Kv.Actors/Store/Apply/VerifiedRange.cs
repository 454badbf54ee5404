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

            ValuePrefetch.Begin(found.Value.Kvs);
            if (query.Revision > 0)
            {
                ReadSuperseded(keys, found.Value.Kvs);
            }

            return found;
        }
        catch (LostValueException)
        {
            return KvError.ValueLost;
        }
    }

    private static void ReadSuperseded(MvccRoot keys, ReadOnlySpan<KeyVersion> versions)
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
