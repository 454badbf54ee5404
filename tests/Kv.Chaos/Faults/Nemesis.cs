using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Chaos.Clients;
using Kv.Chaos.Servers;
using Kv.Testing.Processes;

namespace Kv.Chaos.Faults;

/// <summary>Executes a plan of faults, sometimes two at once, and ends all of them at the end.</summary>
/// <param name="cluster">Its victims.</param>
/// <param name="plan">What to do.</param>
/// <param name="seed">Decides among equals.</param>
/// <param name="log">The actions with their times.</param>
internal sealed class Nemesis(ChaosCluster cluster, FaultPlan plan, int seed, Action<string> log) : IDisturbance
{
    /// <summary>Part of the error with which a member refuses to start on a full disk.</summary>
    internal const string NoSpace = "no space left on";

    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_reset = TimeSpan.FromMilliseconds(100);

    private readonly Random _random = new(seed);
    private readonly SortedDictionary<string, int> _done = new(StringComparer.Ordinal);
    private readonly List<string> _complaints = [];

    /// <inheritdoc/>
    public IReadOnlyDictionary<string, int> Done => _done;

    /// <inheritdoc/>
    public IReadOnlyList<string> Complaints => _complaints;

    /// <summary>Runs until it is cancelled, then heals all faults.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var overlapping = Task.CompletedTask;
        while (!cancellation.IsCancellationRequested)
        {
            var next = plan.Next();
            var strike = StrikeAsync(next, cancellation);
            if (next.Overlaps)
            {
                overlapping = strike;
                await PauseAsync(TimeSpan.FromSeconds(1), cancellation);
                continue;
            }

            await strike;
            await overlapping;
            overlapping = Task.CompletedTask;
            await PauseAsync(next.Rest, cancellation);
        }

        await overlapping;
    }

    private async Task StrikeAsync(PlannedFault planned, CancellationToken cancellation)
    {
        var fault = planned.Fault;
        var victim = await ChooseAsync(fault);
        _done[fault.Kind] = _done.GetValueOrDefault(fault.Kind) + 1;
        log($"{fault.Kind}{(victim is null ? "" : $" ({victim.Name})")} for {planned.Lasts.TotalSeconds:F1}s");
        switch (fault)
        {
            case Fault.Kill:
                await victim!.KillAsync();
                await PauseAsync(planned.Lasts, cancellation);
                victim.EnsureStarted();
                break;
            case Fault.KillAll:
                await cluster.Members.KillAsync();
                await PauseAsync(planned.Lasts / 2, cancellation);
                cluster.Members.Revive();
                break;
            case Fault.Pause:
                victim!.Pause();
                await PauseAsync(planned.Lasts, cancellation);
                victim.Resume();
                break;
            case Fault.Restart:
                if (!await victim!.StopAsync(s_patience))
                {
                    _complaints.Add($"{victim.Name} did not end within {s_patience.TotalSeconds}s of SIGTERM");
                }

                victim.EnsureStarted();
                break;
            case Fault.GoBack back:
                await GoBackAsync(victim!, back.KeepsTimes, planned.Lasts, cancellation);
                break;
            case Fault.Renew:
                await RenewAsync(planned.Lasts, cancellation);
                break;
            case Fault.MoveLeader:
                await MoveLeaderAsync();
                break;
            case Fault.FillDisk:
                await FillDiskAsync(planned.Lasts, cancellation);
                break;
            case Fault.Flap:
                for (var left = planned.Lasts; left > TimeSpan.Zero && !cancellation.IsCancellationRequested; left -= TimeSpan.FromSeconds(1))
                {
                    await WhileAsync(cluster.Links.Of(victim!.Name).Select(static l => l.Hold()), TimeSpan.FromMilliseconds(500), cancellation);
                    await PauseAsync(TimeSpan.FromMilliseconds(500), cancellation);
                }

                break;
            default:
                await WhileAsync(Cut(fault, victim), planned.Lasts, cancellation);
                break;
        }

        log($"healed: {fault.Kind}{(victim is null ? "" : $" ({victim.Name})")}");
    }

    private IEnumerable<IDisposable> Cut(Fault fault, KvServer? victim)
    {
        var others = cluster.Members.Where(m => m != victim).Select(static m => m.Name).ToArray();
        return fault switch
        {
            Fault.Isolate { Reset: true } => cluster.Links.Of(victim!.Name).Select(static l => l.Refuse()),
            Fault.Isolate => cluster.Links.Of(victim!.Name).Select(static l => l.Hold()),
            Fault.CutLink when others[_random.Next(others.Length)] is var other =>
                [cluster.Links[victim!.Name, other].Hold(), cluster.Links[other, victim.Name].Hold()],
            Fault.Mute => others.Select(o => cluster.Links[victim!.Name, o].Hold()),
            Fault.Deafen => others.Select(o => cluster.Links[o, victim!.Name].Hold()),
            Fault.SlowLinks slow => cluster.Links.All.Select(l => l.Slow(TimeSpan.FromMilliseconds(slow.Milliseconds))),
            _ => throw new ArgumentOutOfRangeException(nameof(fault)),
        };
    }

    private async Task FillDiskAsync(TimeSpan lasts, CancellationToken cancellation)
    {
        var (member, disk) = cluster.Fillable ?? throw new InvalidOperationException("there is no disk to fill");
        member.ExpectedError = NoSpace;                            // an overlapping fault may start it, and a start has to write
        member.ExpectExit();
        disk.Fill();
        await PauseAsync(lasts, cancellation);
        disk.Free();
        member.ExpectedError = null;
        await member.KillAsync();                                  // it may have exited; its behaviour on a full disk is known, so restart it
        member.EnsureStarted();
    }

    /// <summary>Completes when the member has caught up. Two members with lost data at once would be a majority, and writes could be lost.</summary>
    private async Task GoBackAsync(KvServer member, bool keepsTimes, TimeSpan lasts, CancellationToken cancellation)
    {
        var copy = Path.Combine(member.Scratch, "copy");
        var format = Path.Combine(member.DataDir, "member", "kvactors-format");
        var kept = $"{member.DataDir}.format";
        await member.KillAsync();
        await CopyAsync(member.DataDir, copy);
        member.EnsureStarted();
        await PauseAsync(lasts, cancellation);
        await member.KillAsync();
        File.Move(format, kept);                                   // a member detects a copy by this file's timestamp
        var created = Path.Combine(member.DataDir, "member", "kvactors-created");
        var times = File.Exists(created) ? await File.ReadAllBytesAsync(created, CancellationToken.None) : null;
        Directory.Delete(member.DataDir, recursive: true);
        await CopyAsync(copy, member.DataDir);
        if (keepsTimes)
        {
            File.Move(kept, format, overwrite: true);
            if (times is not null)
            {
                await File.WriteAllBytesAsync(created, times, CancellationToken.None);     // the format may have been raised since the copy
            }
        }

        File.Delete(kept);
        Directory.Delete(copy, recursive: true);
        member.EnsureStarted();
        if (!await MemberStatus.HasCaughtUpAsync(cluster, member, s_patience))
        {
            _complaints.Add($"{member.Name} has not caught up within {s_patience.TotalSeconds}s of its start on an old copy");
        }
    }

    private async Task RenewAsync(TimeSpan lasts, CancellationToken cancellation)
    {
        var certificates = cluster.Certificates ?? throw new InvalidOperationException("there is no certificate to renew");
        certificates.ChangeAuthority();
        foreach (var member in cluster.Members)
        {
            certificates.Renew(member.Name);
            await PauseAsync(lasts / cluster.Members.Count, cancellation);
        }

        await WhileAsync(cluster.Links.All.Select(static l => l.Refuse()), s_reset, CancellationToken.None);
        foreach (var member in cluster.Members)
        {
            if (await certificates.WhyNotRenewedAsync(member, s_patience) is { } wrong)
            {
                _complaints.Add(wrong);
            }
        }
    }

    private static async Task CopyAsync(string from, string to) => (await Command.RunAsync("cp", ["-r", from, to])).Succeeded();

    private async Task MoveLeaderAsync()
    {
        var all = await MemberStatus.AskAllAsync(cluster.Members);
        if (all.FirstOrDefault(static s => s.Id == s.Leader) is not { } leader || all.Where(s => s.Id != leader.Id).ToArray() is not { Length: > 0 } others)
        {
            return;                                                // there is no leader, or no member to transfer to
        }

        using var client = new MemberClient("nemesis", leader.Member);
        try
        {
            await client.Maintenance.MoveLeaderAsync(
                new MoveLeaderRequest { TargetID = others[_random.Next(others.Length)].Id },
                new CallOptions(deadline: DateTime.UtcNow + ClientContext.Patience));
        }
        catch (RpcException refused)
        {
            log($"leader did not move: {MemberClient.Text(refused)}");
        }
    }

    private async Task<KvServer?> ChooseAsync(Fault fault)
    {
        Target? target = fault switch
        {
            Fault.Kill f => f.Target,
            Fault.Pause f => f.Target,
            Fault.Restart f => f.Target,
            Fault.GoBack f => f.Target,
            Fault.Isolate f => f.Target,
            Fault.CutLink f => f.Target,
            Fault.Mute f => f.Target,
            Fault.Deafen f => f.Target,
            Fault.Flap f => f.Target,
            _ => null,
        };
        if (target is null)
        {
            return null;
        }

        var leader = target == Target.Any ? null : await MemberStatus.LeaderAsync(cluster.Members);
        KvServer[] candidates = (target, leader) switch
        {
            (Target.Leader, not null) => [leader],
            (Target.Follower, not null) => [.. cluster.Members.Where(m => m != leader)],
            _ => [.. cluster.Members],
        };
        return candidates[_random.Next(candidates.Length)];
    }

    private static async Task WhileAsync(IEnumerable<IDisposable> cuts, TimeSpan lasts, CancellationToken cancellation)
    {
        IDisposable[] all = [.. cuts];
        await PauseAsync(lasts, cancellation);
        foreach (var cut in all)
        {
            cut.Dispose();
        }
    }

    /// <summary>Waits, or returns early when the run ends, so that started faults are still healed.</summary>
    private static async Task PauseAsync(TimeSpan time, CancellationToken cancellation)
    {
        if (!cancellation.IsCancellationRequested && time > TimeSpan.Zero)
        {
            await Task.WhenAny(Task.Delay(time, cancellation));
        }
    }
}
