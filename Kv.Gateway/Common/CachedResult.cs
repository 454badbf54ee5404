namespace Kv.Gateway.Common;

/// <summary>Caches the result of an expensive call for <paramref name="lifetime"/>, and runs one call at a time.</summary>
/// <remarks>
/// <code>
///  calls              [ 1st          ][ 2nd          ]
///  requests           a    b    c  d       e
///  gets, no lifetime  1st  2nd  2nd 2nd    3rd     each result is from a call that started after the request
///  gets, a minute     1st  1st  1st 1st    1st     no 2nd call: a running call is shared, and its result is kept for a minute
/// </code>
/// Calls start on the thread pool. Failures are cached too. Thread-safe.
/// </remarks>
/// <param name="lifetime">Maximum age of a result; zero if the call must start after the request.</param>
/// <param name="clock">Measures the age.</param>
internal sealed class CachedResult<T>(Func<Task<T>> call, TimeSpan lifetime, TimeProvider clock)
{
    private readonly Lock _gate = new();
    private Task<T>? _last;
    private bool _hasBegun;                                    // whether the last call has started
    private long _ended;                                       // when the last call ended

    /// <summary>Returns the last result, or calls again if it is too old.</summary>
    public Task<T> GetAsync()
    {
        lock (_gate)
        {
            if (_last is not null && (!_hasBegun || IsRecent(_last)))
            {
                return _last;
            }

            _hasBegun = false;
            return _last = CallAfter(_last ?? Task.CompletedTask);
        }
    }

    private bool IsRecent(Task last) =>
        lifetime > TimeSpan.Zero && (!last.IsCompleted || clock.GetElapsedTime(Volatile.Read(ref _ended)) < lifetime);

    private async Task<T> CallAfter(Task before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (_gate)
        {
            _hasBegun = true;
        }

        try
        {
            return await call().ConfigureAwait(false);
        }
        finally
        {
            Volatile.Write(ref _ended, clock.GetTimestamp());
        }
    }
}
