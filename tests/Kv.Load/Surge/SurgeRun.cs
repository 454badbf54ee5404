using System.Diagnostics;
using Kv.Load.Http2;
using Kv.Load.Servers;
using Kv.Load.Workloads;

namespace Kv.Load.Surge;

/// <summary>Measures a server's capacity, offers a multiple of it on a schedule, and then an ordinary load until no call fails any more.</summary>
internal sealed class SurgeRun(Target server, SurgePlan plan)
{
    private const string Put = "/etcdserverpb.KV/Put", Range = "/etcdserverpb.KV/Range", Prefix = "surge/";
    private const int Keys = 3000, ListKeys = 1000, PeriodSeconds = 5, MaxRecoverySeconds = 30;
    private const double OrdinaryFactor = 0.3;

    private long _calls, _answered, _failed, _running;

    /// <summary>Stores the keys that the lists read.</summary>
    public static async Task FillAsync(Target server, int valueBytes)
    {
        using var connections = await Connections.OpenAsync(server, 1);
        var options = new ParallelOptions { MaxDegreeOfParallelism = 64 };
        await Parallel.ForAsync(0, Keys, options, async (key, _) => await UnaryCall.CallAsync(connections[0], Put, PutOf(key, valueBytes)));
    }

    /// <summary>Creates a request for all keys, or for a number of them.</summary>
    public static byte[] ListOf(int from = 0, int keys = 0) => KvWorkloads.MakeList(new byte[128], Prefix, from, keys).ToArray();

    /// <param name="factor">The offered load as a multiple of the capacity.</param>
    /// <exception cref="InvalidDataException">The server has returned a wrong byte.</exception>
    public async Task<SurgeResult> RunAsync(double factor)
    {
        await FillAsync(server, plan.ValueBytes);
        using var loud = await OpenAsync(plan.Connections * server.Clients.Count);
        using var own = await OpenAsync(1);
        var capacity = await MeasureCapacityAsync(loud);
        var termBefore = await ReadTermAsync();
        var quiet = new QuietClient(own[0]);
        var surging = OfferAsync(loud, factor * capacity, (int)plan.Length.TotalSeconds);
        await quiet.RunAsync(until: surging);
        var answers = await surging;
        var recovery = await MeasureRecoveryAsync(loud, OrdinaryFactor * capacity);
        loud.ThrowIfWrong();
        own.ThrowIfWrong();
        var newTerms = 0L;
        if (recovery is not null)
        {
            newTerms = await ReadTermAsync() - termBefore;
            await StoredValues.CheckAsync(server);
        }

        var least = answers.Chunk(PeriodSeconds).Min(static period => period.Average());
        return new SurgeResult(server.Name, capacity, factor, answers.Average(), least, recovery, quiet, newTerms);
    }

    private static byte[] PutOf(int key, int valueBytes) => KvWorkloads.MakePut(new byte[valueBytes + 64], Prefix, key, valueBytes).ToArray();

    private async Task<Connections> OpenAsync(int count)
    {
        var connections = await Connections.OpenAsync(server, count);
        connections.ForEach(connection => connection.Timeout = plan.Deadline);
        return connections;
    }

    private async Task<long> ReadTermAsync()
    {
        using var connections = await Connections.OpenAsync(server, 1);
        var counted = await UnaryCall.CallAsync(connections[0], Range, KvWorkloads.MakeCount(new byte[128], "none/").ToArray());
        return ProtoFields.FindNumber(ProtoFields.Find(counted, 1), 4);
    }

    /// <summary>The capacity is the rate of callers that each wait for their answer, and are too few to miss a deadline.</summary>
    private async Task<double> MeasureCapacityAsync(Connections connections)
    {
        var callers = plan.Lists ? 4 * server.Clients.Count : Math.Max(256, connections.Count);
        var clock = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async caller =>
        {
            while (clock.Elapsed.TotalSeconds < 2 * PeriodSeconds)
            {
                await CallAsync(connections[caller % connections.Count]);
            }
        }));
        return Interlocked.Exchange(ref _answered, 0) / clock.Elapsed.TotalSeconds;
    }

    /// <returns>The seconds until the last failure that three seconds without one follow; null if there are none in time.</returns>
    private async Task<int?> MeasureRecoveryAsync(Connections connections, double rate)
    {
        var calmSeconds = (int)Math.Ceiling(plan.Deadline.TotalSeconds) + 1;
        var lastFailure = 0;
        Interlocked.Exchange(ref _failed, 0);
        for (var second = 1; second <= MaxRecoverySeconds; second++)
        {
            await OfferAsync(connections, rate, seconds: 1);
            lastFailure = Interlocked.Exchange(ref _failed, 0) > 0 ? second : lastFailure;
            if (second - lastFailure >= calmSeconds && Volatile.Read(ref _running) < rate)
            {
                return lastFailure;
            }
        }

        return null;
    }

    /// <returns>The answers of each second.</returns>
    private async Task<long[]> OfferAsync(Connections connections, double rate, int seconds)
    {
        var answers = new long[seconds];
        var clock = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(2));
        var started = 0;
        for (var second = 0; second < seconds; second++)
        {
            while (clock.Elapsed.TotalSeconds < second + 1 && await timer.WaitForNextTickAsync())
            {
                for (var due = clock.Elapsed.TotalSeconds * rate; started < due; started++)
                {
                    _ = CallAsync(connections[started % connections.Count]);
                }
            }

            answers[second] = Interlocked.Exchange(ref _answered, 0);
        }

        return answers;
    }

    private async Task CallAsync(GrpcConnection connection)
    {
        var path = plan.Lists ? Range : Put;
        var position = Interlocked.Increment(ref _calls) * 7919;     // a prime, so that the calls spread over all keys
        var request = plan.Lists ? ListOf((int)(position % (Keys - ListKeys)), ListKeys) : PutOf((int)(position % Keys), plan.ValueBytes);
        Interlocked.Increment(ref _running);
        var isAnswered = false;
        for (var attempt = 0; attempt < plan.Tries && !isAnswered; attempt++)
        {
            isAnswered = await DeadlineCall.TryAsync(connection, path, request) is not null;
            Interlocked.Increment(ref isAnswered ? ref _answered : ref _failed);
        }

        Interlocked.Decrement(ref _running);
    }
}
