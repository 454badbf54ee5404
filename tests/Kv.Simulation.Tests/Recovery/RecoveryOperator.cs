using Kv.Actors.Membership;
using Kv.Actors.Node;
using Kv.Simulation.Clients;

namespace Kv.Simulation.Recovery;

/// <summary>Acts as an operator who follows the manual until one cluster serves with all wanted members.</summary>
/// <remarks>
/// The operator adds, promotes and removes members, and moves the data of a member aside that keeps failing or cannot reach the cluster. A member that runs
/// and can reach the cluster is never touched, so the product itself has to end a split.
/// </remarks>
internal sealed class RecoveryOperator(Deployment deployment)
{
    /// <summary>The start of the message when no cluster serves in the end.</summary>
    public const string Rule = "the operator followed the advice, but no single cluster serves with all members";

    /// <summary>A member that repairs itself may fail twice on the way.</summary>
    private const int FailuresBeforeHelp = 3;

    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan _unlistedBeforeHelp = TimeSpan.FromSeconds(25);
    private static readonly TimeSpan _callTimeout = TimeSpan.FromSeconds(8);

    private readonly SimCaller _caller = new(deployment.World, 0, deployment.Random.Fork());
    private readonly HashSet<MemberService> _retried = [];
    private readonly HashSet<MemberService> _added = [];
    private readonly Dictionary<MemberService, string> _movedAside = [];

    /// <summary>The directories that the last call of <see cref="CompleteCluster"/> moved aside first, by service.</summary>
    public IReadOnlyDictionary<MemberService, string> MovedAside => _movedAside;

    private long Now => deployment.World.Timeline.Now;

    /// <summary>Works until the wanted members, and no others, vote in one cluster, and all have a write that was acknowledged after this call began.</summary>
    /// <exception cref="ViolationException">That takes too long.</exception>
    public void CompleteCluster()
    {
        var began = Now;
        _retried.Clear();
        _added.Clear();
        _movedAside.Clear();
        foreach (var service in deployment.Services)
        {
            service.Failures = 0;
        }

        ChainedWrite? fresh = null;
        while (Now - began < _limit.Ticks)
        {
            fresh ??= deployment.Writes.Acknowledged.LastOrDefault(write => write.ReceivedAt > began && deployment.Services[write.Machine - 1].MustContinue);
            if (deployment.Wanted.Where(static service => service is { MustContinue: true, Machine.IsServing: true }).ToList() is { Count: > 0 } serving)
            {
                var endpoint = deployment.OneOf(serving);
                if (fresh is not null && IsComplete(endpoint.State!.Members, fresh))
                {
                    return;
                }

                Step(endpoint, endpoint.State!.Members);
            }

            deployment.Wait(TimeSpan.FromMilliseconds(500));
        }

        throw new ViolationException($"{Rule}: {string.Join("; ", deployment.Wanted.Select(Describe))}");
    }

    /// <summary>Checks that all wanted members still serve.</summary>
    /// <exception cref="ViolationException">One of them has stopped.</exception>
    public void CheckStillComplete()
    {
        if (deployment.Wanted.FirstOrDefault(static service => !service.Machine.IsServing) is { } stopped)
        {
            throw new ViolationException($"{Rule}: {Describe(stopped)}");
        }
    }

    /// <summary>Calls a member and waits for the answer; the default value if there is none.</summary>
    public T? Call<T>(MemberService endpoint, Func<KvNode, Task<T>> call)
    {
        var reply = _caller.Call(endpoint.Machine, call, _callTimeout);
        deployment.World.RunUntil(() => reply.IsCompleted, _callTimeout * 2);
        return reply.Result.Value;
    }

    private static string Describe(MemberService service) =>
        $"{service} {(service.Machine.IsServing ? "serves" : service.IsOn ? "does not serve" : "is off")}"
        + (service.Head is { } head ? $" after write {head.Number}, with {service.State!.Members.Count} members" : "");

    private bool IsComplete(MemberSet members, ChainedWrite fresh) => members.Count == deployment.Wanted.Count && deployment.Wanted.All(service =>
        service.Machine.IsServing && service.FindIn(members) is { IsLearner: false } member && member.Id == service.Machine.Self
        && service.Head!.Includes(fresh));

    /// <summary>Takes the next step. A call may have an unknown outcome, so only the member list decides what is left to do.</summary>
    private void Step(MemberService endpoint, MemberSet members)
    {
        foreach (var service in deployment.Wanted.Where(service => service is { IsOn: true, MustContinue: false } && NeedsHelp(service, members)))
        {
            Reset(service, members);
        }

        foreach (var service in deployment.Services)
        {
            if (service.FindIn(members) is not { } member)
            {
                continue;
            }

            if (!service.IsWanted || (!service.IsOn && !_added.Contains(service)))
            {
                if (Call(endpoint, async node => (await node.Membership.RemoveAsync(member.Id)).Ok))
                {
                    deployment.Record("member remove", $"{service}");
                }

                return;
            }

            if (!service.IsOn)
            {
                deployment.Record("member add", $"{service}");
                Join(service, members);
            }
            else if (member.IsLearner && service.Machine.IsServing && _added.Contains(service))
            {
                Call(endpoint, node => node.Membership.PromoteAsync(member.Id));
                return;
            }
        }

        var isHealthy = deployment.Wanted.All(service => service.FindIn(members) is not { } member || (service.Machine.IsServing && !member.IsLearner));
        if (isHealthy && deployment.Wanted.FirstOrDefault(static service => !service.IsOn) is { } next)
        {
            Add(next, endpoint, members);
        }
    }

    private bool NeedsHelp(MemberService service, MemberSet members)
    {
        var cannotMeet = service.FindIn(members) is null && !deployment.Wanted.Any(other => other.MustContinue && service.Lists(other));
        return service.HasEndedForGood || service.Failures >= FailuresBeforeHelp || (cannotMeet && Now - service.SwitchedOnAt > _unlistedBeforeHelp.Ticks);
    }

    /// <summary>
    /// Moves a member's data aside. The first time it is restarted with its usual flags where that can work; otherwise it is removed and added.
    /// </summary>
    private void Reset(MemberService service, MemberSet members)
    {
        service.SwitchOff();
        _added.Remove(service);
        if (service.MoveDataAside() is { } aside)
        {
            _movedAside.TryAdd(service, aside);
        }

        deployment.Record("data moved aside", $"{service}");
        if (service.FindIn(members) is { } member && (deployment.IsManaged || !InitialCluster.IsBootstrapped(member)) && _retried.Add(service))
        {
            service.SwitchOn();
        }
    }

    private void Add(MemberService service, MemberService endpoint, MemberSet members)
    {
        if (deployment.HasClusterSize && !members.IsLeftOut([service.Machine.Url]) && _retried.Add(service))
        {
            deployment.Record("started to join by itself", $"{service}");
            Join(service, members);
            return;
        }

        _added.Add(service);
        var isLearner = deployment.Random.NextBool(0.5);
        Call(endpoint, node => node.Membership.AddAsync([service.Machine.Url], isLearner));
    }

    /// <summary>Starts a member without data, with the flags that <c>etcdctl member add</c> prints.</summary>
    private void Join(MemberService service, MemberSet members)
    {
        service.MoveDataAside();
        service.SetFlags(deployment.Services.Where(other => other == service || other.FindIn(members) is not null), joins: true);
        service.SwitchOn();
    }
}
