namespace Kv.Gateway.Consul.Requests;

/// <summary>Limits the total time that one request spends on compiling and evaluating its filter. The wait of a blocking query does not count.</summary>
internal sealed class FilterBudget(TimeProvider clock)
{
    /// <summary>The limit. A step that has begun is finished first; <see cref="GoPattern"/> bounds its time.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    private TimeSpan _spent;

    /// <summary>Runs one step and counts its time.</summary>
    /// <exception cref="ConsulRefusal">The time is used up.</exception>
    public TResult Spend<T, TResult>(Func<T, TResult> step, T input)
    {
        var began = clock.GetTimestamp();
        var result = step(input);
        _spent += clock.GetElapsedTime(began);
        return _spent <= Limit ? result : throw ConsulRefusal.BadRequest($"the filter takes more than {Limit.TotalSeconds:0} s: simplify it or ask for less");
    }
}
