namespace Kv.Persistence.GarbageCollection;

/// <summary>The pauses of the most recent garbage collections. Thread-safe.</summary>
/// <remarks>.NET has only their sum and the last one, and the native program has no events. So a finalizer reads the sum after each collection.</remarks>
internal sealed class PauseLog
{
    /// <summary>The number of pauses that are kept, as in Go.</summary>
    public const int Capacity = 256;

    private static readonly Lazy<PauseLog> _ofProcess = new(Follow);

    private readonly Lock _gate = new();
    private readonly TimeSpan[] _pauses = new TimeSpan[Capacity];
    private long _added;
    private int _collections;
    private TimeSpan _total;

    /// <summary>The log of this process. It begins when it is first used.</summary>
    public static PauseLog OfProcess => _ofProcess.Value;

    /// <summary>Adds the collections since the last call, each with an equal share of their time.</summary>
    /// <param name="collections">The number of all collections so far.</param>
    /// <param name="total">The sum of their pauses.</param>
    public void Add(int collections, TimeSpan total)
    {
        lock (_gate)
        {
            var count = collections - _collections;
            if (count <= 0)
            {
                return;
            }

            var pause = (total - _total) / count;
            for (var i = 0; i < Math.Min(count, Capacity); i++)
            {
                _pauses[_added++ % Capacity] = pause;
            }

            (_collections, _total) = (collections, total);
        }
    }

    /// <summary>Returns the pauses in no particular order.</summary>
    public TimeSpan[] ToArray()
    {
        lock (_gate)
        {
            return _pauses[..(int)Math.Min(_added, Capacity)];
        }
    }

    private static PauseLog Follow()
    {
        var log = new PauseLog();
        _ = new Garbage(log);
        return log;
    }

    /// <summary>An object that the next collection finds unreachable.</summary>
    private sealed class Garbage(PauseLog log)
    {
        ~Garbage()
        {
            try
            {
                log.Add(GC.CollectionCount(0), GC.GetTotalPauseDuration());
                _ = new Garbage(log);                          // this one has grown older, so young collections would miss it
            }
            catch (OutOfMemoryException)                       // an exception in a finalizer ends the process
            {
                GC.ReRegisterForFinalize(this);
            }
        }
    }
}
