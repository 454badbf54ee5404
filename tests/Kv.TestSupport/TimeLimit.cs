using Xunit;

namespace Kv.Testing;

/// <summary>An upper limit on wall-clock time. It applies to the median of several samples, because any thread may stall for seconds.</summary>
/// <param name="seconds">The limit.</param>
/// <param name="checksMaximum">Whether it also applies to each sample, which only the soak tier should ask for.</param>
internal sealed class TimeLimit(double seconds, bool checksMaximum = false)
{
    /// <summary>The limit.</summary>
    public TimeSpan Value { get; } = TimeSpan.FromSeconds(seconds);

    /// <summary>Takes the samples for a median of three. It omits the third if the first two decide the result. An exception ends the test.</summary>
    public async Task<IReadOnlyList<TimeSpan>> SampleAsync(Func<Task<TimeSpan>> measure)
    {
        List<TimeSpan> samples = [await measure(), await measure()];
        if (samples.Count(sample => sample > Value) == 1)
        {
            samples.Add(await measure());
        }

        return samples;
    }

    /// <summary>Takes samples of one case, and checks them.</summary>
    public async Task CheckAsync(string name, Func<Task<TimeSpan>> measure) => Check(name, await SampleAsync(measure));

    /// <summary>Prints the samples of one case, and checks their median. Of two middle samples, the longer counts.</summary>
    public void Check(string name, IReadOnlyList<TimeSpan> samples)
    {
        var median = samples.Order().ElementAt(samples.Count / 2);
        var all = string.Join(", ", samples.Select(static sample => $"{sample.TotalSeconds:0.00}"));
        var report = $"{name}: {all} s; median {median.TotalSeconds:0.00} s, limit {Value.TotalSeconds} s";
        TestContext.Current.TestOutputHelper?.WriteLine(report);
        Assert.True(median <= Value, report);
        Assert.True(!checksMaximum || samples.Max() <= Value, $"{report} for each sample");
    }
}
