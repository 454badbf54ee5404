using Kv.Actors.Model;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Tests.Tenants.Scheduling;

/// <summary>Runs closed loops of clients against a cluster that executes one request at a time. The clients are spread over the members' schedulers.</summary>
internal sealed class ClusterModel(int members, params ClusterModel.Team[] teams)
{
    private const int Steps = 100_000, StepsPerReport = 2500;

    private readonly FairShare[] _shares = [.. Enumerable.Range(0, members).Select(static _ => new FairShare(0.4, maxWait: TimeSpan.FromHours(1)))];
    private readonly Queue<(FairShare Share, Ticket Ticket)> _running = new();
    private readonly int[] _worked = new int[teams.Length];
    private MonotonicTime _now;
    private int _done;

    public static TimeSpan Step { get; } = TimeSpan.FromMicroseconds(100);

    /// <summary>The time that a request takes, as a multiple of its weight.</summary>
    public int Slowdown { get; init; } = 2;

    /// <summary>The report of a further member.</summary>
    public TenantActivity? Peer { get; init; }

    /// <summary>Returns the part of the time in which the cluster has worked for each team.</summary>
    public double[] Run()
    {
        foreach (var team in teams)
        {
            for (var client = 0; client < team.Clients; client++)
            {
                Send(_shares[client % members], team);
            }
        }

        for (var step = 0; step < Steps; step++)
        {
            if (step % StepsPerReport == 0)
            {
                ExchangeReports();
            }

            Array.ForEach(_shares, StartWaiting);
            _now = _now.Plus(Step);
            Work();
        }

        return Array.ConvertAll(_worked, static steps => (double)steps / Steps);
    }

    private void ExchangeReports()
    {
        foreach (var (member, share) in _shares.Index())
        {
            if (Peer is not null)
            {
                share.Receive(Peer, _now);
            }

            var report = share.Refresh((ulong)member + 1, _now);
            foreach (var other in _shares.Where(other => other != share))
            {
                other.Receive(report, _now);
            }
        }
    }

    private void Send(FairShare share, Team team)
    {
        var queue = share.QueueOf(team.Id);
        share.Arrive(queue, _now);
        queue.Add(new Ticket(queue, team.Steps * Step / Slowdown));
    }

    private void StartWaiting(FairShare share)
    {
        foreach (var team in teams)
        {
            while (share.TakeNext(share.QueueOf(team.Id), _now) is { } ticket)
            {
                _running.Enqueue((share, ticket));
            }
        }
    }

    private void Work()
    {
        if (!_running.TryPeek(out var first))
        {
            return;
        }

        var team = teams[first.Ticket.Queue.Id - 1];
        _worked[team.Id - 1]++;
        if (++_done == team.Steps)
        {
            _done = 0;
            _running.Dequeue();
            first.Share.Finish(first.Ticket, _now);
            Send(first.Share, team);
        }
    }

    /// <param name="Id">From 1, in the order of the teams.</param>
    /// <param name="Steps">The time that each of its requests takes.</param>
    internal sealed record Team(int Id, int Clients, int Steps);
}
