using System.Security.Cryptography;
using Kv.Testing;

namespace Kv.Simulation.Recovery;

/// <summary>
/// The events in the life of a cluster. Each starts with one complete cluster, and returns what the cluster must contain once it is complete again.
/// </summary>
/// <remarks>This part has the events that keep the cluster's history; <c>Episodes.Disasters.cs</c> has those that start a new one.</remarks>
internal sealed partial class Episodes(Deployment deployment, RecoveryOperator admin, LastCopyChecker copies)
{
    private readonly BackgroundFaults _faults = new(deployment);
    private readonly List<SavedSnapshot> _snapshots = [];
    private readonly List<OldVolume> _volumes = [];
    private readonly Dictionary<MemberService, ChainedWrite> _removed = [];
    private int _history;

    /// <summary>The member that must rejoin without the operator unless it took writes in the last episode; null if there is none.</summary>
    public MemberService? RepairsItself { get; private set; }

    /// <summary>Number of snapshots that the operator has saved.</summary>
    public int SnapshotsSaved => _snapshots.Count;

    private ChainedWrite Head => deployment.Wanted[0].Head!;

    /// <summary>Bootstraps a cluster of one member, of three, or of all machines.</summary>
    public Expectation Bootstrap()
    {
        var members = deployment.Services.Take(deployment.OneOf([1, 1, 3, deployment.Services.Count])).ToList();
        deployment.Record("bootstrap", string.Join(' ', members));
        foreach (var service in members)
        {
            service.IsWanted = true;
            service.SetFlags(members, joins: false);
        }

        members.ForEach(static service => service.SwitchOn());
        return Expect(deployment.Writes.Root, members);
    }

    /// <summary>Draws an episode that is possible now.</summary>
    public Episode Draw() => deployment.OneOf([.. Enum.GetValues<Episode>().SelectMany(episode => Enumerable.Repeat(episode, WeightOf(episode)))]);

    /// <summary>Returns how likely an episode is to be drawn now; 0 if it is impossible.</summary>
    public int WeightOf(Episode episode) => (episode, deployment.Wanted.Count) switch
    {
        (Episode.Grow, < 3) => 14,
        (Episode.Grow, var size) when size < deployment.Services.Count => 3,
        (Episode.Shrink, >= 3) when !deployment.HasClusterSize => 1,
        (Episode.LoseVolume, >= 3) => 6,
        (Episode.ReturnOldVolume, >= 3) when _volumes.Exists(IsOutdated) => 4,
        (Episode.RestoreBackup, _) => 4,
        (Episode.ForceNewCluster, var size) when size >= 2 || _removed.Count > 0 => 3,
        (Episode.LoseAllVolumes, _) when deployment.HasBackups => 3,
        _ => 0,
    };

    /// <summary>Runs an episode up to the point where the operator completes the cluster.</summary>
    public Expectation Run(Episode episode)
    {
        RepairsItself = null;
        SaveSnapshot();
        KeepVolume();
        return episode switch
        {
            Episode.Grow => Grow(),
            Episode.Shrink => Shrink(),
            Episode.LoseVolume => LoseVolume(),
            Episode.ReturnOldVolume => ReturnOldVolume(),
            Episode.RestoreBackup => RestoreBackup(),
            Episode.ForceNewCluster => ForceNewCluster(),
            Episode.LoseAllVolumes => LoseAllVolumes(),
            _ => throw new ArgumentOutOfRangeException(nameof(episode)),
        };
    }

    /// <summary>More members are wanted. The flags of the present ones stay as they are, except for <c>kv.cluster.size</c>.</summary>
    private Expectation Grow()
    {
        var (members, expected) = (deployment.Wanted, Expect(Head, deployment.Wanted));
        var size = members.Count < 3 && deployment.Random.NextBool(0.8) ? 3 : deployment.Random.NextInt(members.Count + 1, deployment.Services.Count + 1);
        var added = deployment.Services.Except(members).Take(size - members.Count).ToList();
        deployment.Record("growth", $"{string.Join(' ', added)} shall join");
        foreach (var service in added)
        {
            service.SwitchOff();
            service.IsWanted = true;
            _removed.Remove(service);
        }

        foreach (var service in members.Where(_ => deployment.HasClusterSize))
        {
            service.SwitchOff();
            service.SwitchOn();
        }

        return expected;
    }

    /// <summary>Fewer members are wanted. The removed ones keep their data.</summary>
    private Expectation Shrink()
    {
        var head = Head;
        deployment.Wait(TimeSpan.FromSeconds(1));              // all members have that write on disk
        var leaving = deployment.SomeOf(deployment.Wanted, deployment.Random.NextInt(1, 3));
        deployment.Record("shrinking", $"{string.Join(' ', leaving)} shall leave");
        foreach (var service in leaving)
        {
            service.IsWanted = false;
            _removed[service] = head;
        }

        return Expect(head, deployment.Wanted);
    }

    /// <summary>One member restarts on an empty volume with its usual flags, often while it cannot reach the others.</summary>
    private Expectation LoseVolume()
    {
        var service = deployment.Random.NextBool(0.4) ? deployment.Wanted[0] : deployment.OneOf(deployment.Wanted);
        var expected = Expect(Head, [.. deployment.Wanted.Where(other => other != service)]);
        deployment.Record("volume lost", $"{service}");
        copies.LoseVolume(service);
        RepairsItself = deployment.IsManaged ? service : null;
        SeparateSometimes([service]);
        Unfold([service], []);
        return expected;
    }

    /// <summary>One member restarts on a volume from an earlier history, from before it was replaced, or from when it was the only member.</summary>
    private Expectation ReturnOldVolume()
    {
        var volume = deployment.OneOf(_volumes.FindAll(IsOutdated));
        var service = volume.Service;
        var expected = Expect(Head, [.. deployment.Wanted.Where(other => other != service)]);
        deployment.Record("old volume returns", $"{service}, after write {volume.Head.Number}");
        copies.LoseVolume(service);
        service.Machine.Disk.PutBack(volume.Image, service.DataDir, asFiles: false);
        service.DataReplaced(hasServed: true);
        SeparateSometimes([service]);
        Unfold([service], []);
        return expected;
    }

    private bool IsOutdated(OldVolume volume) =>
        volume.Service.IsWanted && (volume.History != _history || volume.WasAlone || volume.Service.State!.Members.WasRemoved(volume.Member));

    /// <summary>Keeps an image of one member's volume.</summary>
    private void KeepVolume()
    {
        var service = deployment.OneOf(deployment.Wanted);
        var image = service.Machine.Disk.Copy(service.DataDir);
        _volumes.Add(new OldVolume(service, image, service.Machine.Self!.Value, service.Head!, _history, WasAlone: deployment.Wanted.Count == 1));
    }

    /// <summary>Saves a snapshot, as <c>etcdctl snapshot save</c> does.</summary>
    private void SaveSnapshot()
    {
        var service = deployment.OneOf(deployment.Wanted);
        var state = service.State!;
        var file = admin.Call<byte[]>(service, async node =>
        {
            using var snapshot = await node.OpenSnapshotAsync(CancellationToken.None, () => state);
            var bytes = new byte[snapshot.Length];
            snapshot.ReadExactly(bytes);
            return [.. bytes, .. SHA256.HashData(bytes)];
        });
        var path = $"{MountedDisk.MountPoint}/saved-{_snapshots.Count + 1}.db";
        deployment.SharedDisk.Overwrite(path, file ?? throw new ViolationException($"{service} serves, but sends no snapshot"));
        var voters = deployment.Services.Where(member => member.FindIn(state.Members) is { IsLearner: false });
        _snapshots.Add(new SavedSnapshot(path, deployment.Writes.HeadOf(state), [.. voters]));
    }

    /// <summary>Names the members that must continue, and the write that their data starts with.</summary>
    private Expectation Expect(ChainedWrite basis, IReadOnlyList<MemberService> members)
    {
        foreach (var service in deployment.Services)
        {
            service.MustContinue = members.Contains(service);
        }

        return new Expectation(basis, deployment.World.Timeline.Now, members);
    }

    private void SeparateSometimes(List<MemberService> group)
    {
        if (group.Count > 0 && deployment.Random.NextBool(0.5))
        {
            _faults.Separate(group);
        }
    }

    /// <summary>Lets some time pass with background faults, while services are switched on.</summary>
    /// <param name="soon">Services that start within the first seconds.</param>
    /// <param name="late">Services that start at any time, up to the end.</param>
    private void Unfold(IReadOnlyList<MemberService> soon, IReadOnlyList<MemberService> late)
    {
        var span = deployment.Seconds(8, 25);
        foreach (var service in soon)
        {
            deployment.World.Timeline.After(deployment.Seconds(0, 3), service.SwitchOn);
        }

        foreach (var service in late)
        {
            deployment.World.Timeline.After(deployment.Seconds(0, span.TotalSeconds - 0.1), () =>
            {
                deployment.Record("stale member returns", $"{service}");
                service.SwitchOn();
            });
        }

        _faults.Run(span);
    }

    /// <summary>A backup, with the last write and the voters in it.</summary>
    private sealed record SavedSnapshot(string Path, ChainedWrite Head, IReadOnlyList<MemberService> Voters);

    /// <summary>An image of a volume, with the member that it belongs to and the number of its history.</summary>
    private sealed record OldVolume(MemberService Service, SimDiskCopy Image, Actors.Model.NodeId Member, ChainedWrite Head, int History, bool WasAlone);
}
