namespace Kv.Actors.Model;

/// <summary>Decides which blocks of a file are worth reading whole: those from which lists take several values within a minute. Thread-safe.</summary>
/// <remarks>
/// The counts outlive a request, because one page of a long list has only a value or two in each block. A block is chosen once a minute at most. That bounds
/// the system calls while the file is cached, and the wasted reads if the page cache is too small to keep the block.
/// </remarks>
internal sealed class ListedBlocks
{
    /// <summary>The size and alignment of a block.</summary>
    public const int BlockBytes = 1 << 20;

    private const int ValuesToChoose = 4;
    private const long PeriodMilliseconds = 60_000;
    private readonly Lock _gate = new();
    private byte[] _values = [];
    private long _periodEnd;

    /// <summary>Counts a listed value, and returns whether its block should be read now.</summary>
    public bool Add(int block, long nowMilliseconds)
    {
        lock (_gate)
        {
            if (nowMilliseconds >= _periodEnd)
            {
                Array.Clear(_values);
                _periodEnd = nowMilliseconds + PeriodMilliseconds;
            }

            if (block >= _values.Length)
            {
                Array.Resize(ref _values, 2 * (block + 1));
            }

            if (_values[block] == ValuesToChoose)
            {
                return false;
            }

            _values[block]++;
            return _values[block] == ValuesToChoose;
        }
    }
}
