namespace Kv.Actors.Model;

/// <summary>Brings the values of a list into the page cache with large reads in file order.</summary>
/// <remarks>A list is in key order and files are in revision order, so each value would otherwise cost a read of the disk. Benchmark: list-cold.</remarks>
internal static class ValuePrefetch
{
    /// <summary>Shorter lists are read value by value, like single keys.</summary>
    private const int MinValues = 8;

    /// <summary>Reads the blocks that <see cref="ListedBlocks"/> chooses, one at a time. Call it before the values are read. O(versions).</summary>
    public static void Begin(ReadOnlySpan<KeyVersion> versions)
    {
        if (versions.Length < MinValues || ChooseBlocks(versions) is not { } blocks)
        {
            return;
        }

        blocks.Sort(static (a, b) => a.Values.Path == b.Values.Path ? a.Number.CompareTo(b.Number) : string.CompareOrdinal(a.Values.Path, b.Values.Path));
        foreach (var (file, number) in blocks)
        {
            file.Prefetch((long)number * ListedBlocks.BlockBytes, ListedBlocks.BlockBytes);
        }
    }

    private static List<Block>? ChooseBlocks(ReadOnlySpan<KeyVersion> versions)
    {
        var now = Environment.TickCount64;
        List<Block>? blocks = null;
        foreach (var version in versions)
        {
            var (holder, offset) = version.Place;
            if (holder.GetType() == typeof(byte[]))
            {
                continue;
            }

            var file = ((ValueFile[])holder)[0];
            var number = (int)(offset / ListedBlocks.BlockBytes);
            if (file.Listed.Add(number, now))
            {
                blocks ??= [];
                blocks.Add(new Block(file, number));
            }
        }

        return blocks;
    }

    private sealed record Block(ValueFile Values, int Number);
}
