using Kv.Actors.State;
using Kv.Gateway.Diagnosis;

namespace Kv.Gateway.Ui;

/// <summary>An index of the store that all users share, so that its cost does not grow with their number. Thread-safe.</summary>
/// <remarks>
/// It is built on request, on a low-priority thread, at most once a second, and only if the member has applied a log entry since the last build. It is
/// dropped when no user has asked for it for a while, so that it keeps no old state in memory.
/// </remarks>
/// <param name="setup">The member.</param>
/// <param name="build">Builds the index of a state.</param>
internal sealed class SharedIndex<T>(UiSetup setup, Func<StoreRoot, T> build)
    where T : class
{
    private static readonly TimeSpan _lifetime = TimeSpan.FromSeconds(1), _idleTime = TimeSpan.FromSeconds(30);

    private readonly SemaphoreSlim _building = new(1);
    private volatile T? _last;
    private ulong _appliedIndex;
    private long _built, _asked;

    /// <summary>Returns the index. It may be a second older than the member's state.</summary>
    public async Task<T> GetAsync()
    {
        await _building.WaitAsync().ConfigureAwait(false);
        try
        {
            var root = setup.Node().PublishedState.Current;
            Volatile.Write(ref _asked, setup.Clock.GetTimestamp());
            if (_last is { } last && (root.AppliedIndex == _appliedIndex || setup.Clock.GetElapsedTime(_built) < _lifetime))
            {
                return last;
            }

            var index = await LowPriorityWork.RunAsync(() => build(root)).ConfigureAwait(false);
            _last = index;
            (_appliedIndex, _built) = (root.AppliedIndex, setup.Clock.GetTimestamp());
            return index;
        }
        finally
        {
            _building.Release();
        }
    }

    /// <summary>Drops the index if it is no longer used. Call it periodically.</summary>
    public void DropIfIdle()
    {
        if (setup.Clock.GetElapsedTime(Volatile.Read(ref _asked)) > _idleTime)
        {
            _last = null;
        }
    }
}
