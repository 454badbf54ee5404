using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Sorts versions by value, then by key.</summary>
/// <remarks>
/// Values in files may exceed the memory, so only their first bytes are kept. Two values with the same first bytes are read in full to compare them.
/// </remarks>
internal static class ValueOrder
{
    /// <summary>The total size of the prefixes kept of all values.</summary>
    private const int MaxBytes = 64 * 1024 * 1024;

    /// <summary>Sorts.</summary>
    /// <param name="kvs">The versions.</param>
    /// <param name="descend">Largest value first; keys still ascend.</param>
    /// <param name="maxBytes">Memory for these first bytes; at least one byte of each value is kept.</param>
    public static void Sort(Span<KeyVersion> kvs, bool descend, int maxBytes = MaxBytes)
    {
        ValuePrefetch.Begin(kvs);
        var most = Math.Max(1, maxBytes / Math.Max(1, kvs.Length));
        var entries = new Entry[kvs.Length];
        for (var i = 0; i < kvs.Length; i++)
        {
            entries[i] = new Entry(kvs[i], BeginningOf(kvs[i], most));
        }

        Array.Sort(entries, (a, b) =>
        {
            var byValue = Compare(a, b);
            if (byValue == 0)
            {
                return a.Version.Key.AsSpan().SequenceCompareTo(b.Version.Key);
            }

            return descend ? -byValue : byValue;
        });
        for (var i = 0; i < kvs.Length; i++)
        {
            kvs[i] = entries[i].Version;
        }
    }

    private static ReadOnlyMemory<byte> BeginningOf(KeyVersion version, int most)
    {
        var value = version.ReadValue();
        return version.InFile is null || value.Length <= most ? value : value[..most].ToArray();
    }

    private static int Compare(in Entry a, in Entry b)
    {
        var common = Math.Min(a.Beginning.Length, b.Beginning.Length);
        var order = a.Beginning.Span[..common].SequenceCompareTo(b.Beginning.Span[..common]);
        if (order != 0 || ReferenceEquals(a.Version, b.Version))
        {
            return order;
        }

        return a.IsWhole && b.IsWhole
            ? a.Beginning.Length.CompareTo(b.Beginning.Length)
            : a.Version.ReadValue().Span.SequenceCompareTo(b.Version.ReadValue().Span);
    }

    private readonly record struct Entry(KeyVersion Version, ReadOnlyMemory<byte> Beginning)
    {
        public bool IsWhole => Beginning.Length == Version.ValueLength;
    }
}
