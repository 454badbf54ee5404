using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Kv.Chaos.Pressure.Shapes;

/// <summary>One kind of request, which a crowd repeats until the load ends.</summary>
internal abstract class Shape(Crowd crowd, string description)
{
    protected const string Ok = "ok";

    /// <summary>The time after which an <see cref="Manner.Impatient"/> client cancels a call.</summary>
    protected static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<string, int> _outcomes = new();

    public Crowd Crowd => crowd;

    /// <summary>Runs the clients, and returns a summary of their most frequent outcomes.</summary>
    public async Task<string> RunAsync(Load load)
    {
        var members = load.Cluster.Members;
        await Task.WhenAll(Enumerable.Range(0, crowd.Clients).Select(client => Task.Run(() => RunClientAsync(load, members[client % members.Count], client))));
        var frequent = _outcomes.OrderByDescending(static outcome => outcome.Value).Take(4);
        return string.Join(", ", frequent.Select(static outcome => $"{outcome.Value} {outcome.Key}"));
    }

    public override string ToString() => $"{crowd}: {description}";

    protected abstract Task RunClientAsync(Load load, PressureMember member, int client);

    protected void Count(string outcome) => _outcomes.AddOrUpdate(outcome[..Math.Min(outcome.Length, 60)], 1, static (_, count) => count + 1);

    /// <summary>Repeats a function until the load ends. A member may close any connection, so that only causes a pause.</summary>
    /// <param name="run">Returns its outcome.</param>
    protected async Task RepeatAsync(Load load, Func<Task<string>> run)
    {
        while (!load.End.IsCancellationRequested)
        {
            var outcome = await TryAsync(run);
            if (load.End.IsCancellationRequested)
            {
                return;
            }

            Count(outcome);
            if (outcome != Ok)
            {
                await Task.Delay(Math.Max(10, crowd.Clients / 5), load.End).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            else if (crowd.Manner == Manner.Idle)
            {
                await load.WaitForEndAsync();
            }
        }
    }

    private static async Task<string> TryAsync(Func<Task<string>> run)
    {
        try
        {
            return await run();
        }
        catch (OperationCanceledException)
        {
            return "cancelled";
        }
        catch (Exception failure) when (failure is HttpRequestException or IOException or SocketException or AuthenticationException)
        {
            return "disconnected";
        }
    }
}
