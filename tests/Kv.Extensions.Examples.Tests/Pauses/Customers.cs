using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Kv.Testing;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Pauses;

/// <summary>Sends five commands a second to each ledger, through the applications that run, and records the acknowledgements. It repeats no command.</summary>
internal sealed class Customers : IAsyncDisposable
{
    public const string Singleton = "singleton";

    private readonly Func<IReadOnlyList<Application>> _entrances;
    private readonly Dictionary<string, ConcurrentQueue<(long Number, long At, int Process)>> _acknowledged;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _sending;

    /// <param name="entrances">Returns the applications that may get a command now.</param>
    /// <param name="entities">The number of sharded ledgers.</param>
    public Customers(Func<IReadOnlyList<Application>> entrances, int entities)
    {
        _entrances = entrances;
        _acknowledged = Enumerable.Range(0, entities).Select(static i => $"entity-{i}").Append(Singleton)
            .ToDictionary(static id => id, static _ => new ConcurrentQueue<(long, long, int)>());
        _sending = SendAsync();
    }

    /// <summary>The process in which each ledger has answered last.</summary>
    public Dictionary<string, int> Homes => _acknowledged.ToDictionary(static ledger => ledger.Key, static ledger => ledger.Value.LastOrDefault().Process);

    public int Count => _acknowledged.Values.Sum(static answers => answers.Count);

    /// <summary>Waits until every ledger has acknowledged some further commands.</summary>
    public Task AllAnswerAsync(int commands = 3)
    {
        var before = _acknowledged.ToDictionary(static ledger => ledger.Key, static ledger => ledger.Value.Count);
        return Eventually.HoldsAsync(
            () => Task.FromResult(_acknowledged.All(ledger => ledger.Value.Count >= before[ledger.Key] + commands)));
    }

    /// <summary>The longest time without an acknowledgement, from a timestamp until each ledger's last acknowledgement.</summary>
    public TimeSpan LongestStall(long since, Func<string, bool>? counts = null) => _acknowledged.Where(ledger => counts?.Invoke(ledger.Key) ?? true)
        .Select(ledger => ledger.Value.Select(static answer => answer.At).Where(at => at > since).Prepend(since).Order().ToList())
        .SelectMany(static times => times.Zip(times.Skip(1), Stopwatch.GetElapsedTime)).DefaultIfEmpty().Max();

    /// <summary>Lists the times for which a ledger acknowledged nothing, if they are longer than a limit, with the time of day as in the logs.</summary>
    public IEnumerable<string> Silences(TimeSpan limit) =>
        from ledger in _acknowledged
        let times = ledger.Value.Select(static answer => answer.At).Append(Stopwatch.GetTimestamp()).Order().ToList()
        from gap in times.Zip(times.Skip(1))
        let length = Stopwatch.GetElapsedTime(gap.First, gap.Second)
        where length > limit
        select $"{ledger.Key} was silent for {length.TotalSeconds:0.0} s from {DateTime.UtcNow - Stopwatch.GetElapsedTime(gap.First):HH:mm:ss.fff}";

    /// <summary>Checks that every ledger has each acknowledged number, and no number twice.</summary>
    public async Task CheckAsync()
    {
        foreach (var (id, answers) in _acknowledged)
        {
            var (expected, text) = (answers.Select(static answer => answer.Number).ToList(), (string?)null);
            await Eventually.HoldsAsync(async () => (text = await _entrances()[0].AskAsync(HttpMethod.Get, $"/ledgers/{id}")) is not null);
            var stored = text!.Split(' ').Select(static number => long.Parse(number, CultureInfo.InvariantCulture)).ToList();
            Assert.Empty(expected.Except(stored));
            Assert.Distinct(stored);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _sending;
        _stop.Dispose();
    }

    private async Task SendAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        var open = new List<Task>();
        for (var number = 1L; !_stop.IsCancellationRequested && await timer.WaitForNextTickAsync(); number++)
        {
            open.RemoveAll(static command => command.IsCompleted);
            if (_entrances() is { Count: > 0 } entrances)
            {
                open.AddRange(_acknowledged.Keys.Select(id => AddAsync(entrances[(int)(number % entrances.Count)], id, number)));
            }
        }

        await Task.WhenAll(open);
    }

    private async Task AddAsync(Application entrance, string id, long number)
    {
        if (await entrance.AskAsync(HttpMethod.Post, $"/ledgers/{id}/{number}") is { } process)
        {
            _acknowledged[id].Enqueue((number, Stopwatch.GetTimestamp(), int.Parse(process, CultureInfo.InvariantCulture)));
        }
    }
}
