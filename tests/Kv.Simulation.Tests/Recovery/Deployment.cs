using System.Globalization;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Simulation.Machines;
using Kv.Testing;

namespace Kv.Simulation.Recovery;

/// <summary>The machines of a recovery run with their services, the settings that they share, and the record of what was done to them.</summary>
internal sealed class Deployment
{
    /// <summary>The directory of the scheduled backups.</summary>
    public const string BackupDirectory = MountedDisk.MountPoint + "/backups";

    /// <summary>Time between two scheduled backups.</summary>
    public static readonly TimeSpan BackupInterval = TimeSpan.FromSeconds(4);

    private readonly List<string> _story = [];
    private readonly SortedDictionary<string, int> _counts = new(StringComparer.Ordinal);
    private readonly int _backupsKept;

    /// <summary>Draws the shared settings. All services are switched off.</summary>
    public Deployment(SimWorld world, Prng random)
    {
        (World, Random) = (world, random);
        IsManaged = random.NextBool(0.6);
        HasClusterSize = IsManaged && random.NextBool(0.4);
        HasBackups = random.NextBool(0.6);
        _backupsKept = random.NextInt(1, 4);
        SharedDisk = new SimDisk(random.NextInt(int.MaxValue));
        SharedDisk.CreateDirectory(BackupDirectory);
        Services = [.. world.Machines.Select(machine => new MemberService(this, machine))];
        world.ProcessEnded = machine => ServiceOn(machine).RestartLater();
        world.ExitedByItself = (process, reason) => ServiceOn(process.Machine).RecordExit(process, reason);
    }

    public SimWorld World { get; }

    public Prng Random { get; }

    public WriteTree Writes { get; } = new();

    /// <summary>The disk for backups and saved snapshots.</summary>
    public SimDisk SharedDisk { get; }

    /// <summary>One service for each machine.</summary>
    public IReadOnlyList<MemberService> Services { get; }

    /// <summary>The services that the operator wants in the cluster.</summary>
    public IReadOnlyList<MemberService> Wanted => [.. Services.Where(static service => service.IsWanted)];

    /// <summary>Whether <c>kv.cluster.manage</c> is on.</summary>
    public bool IsManaged { get; }

    /// <summary>Whether <c>kv.cluster.size</c> is set, to the number of wanted members.</summary>
    public bool HasClusterSize { get; }

    /// <summary>Whether the members write scheduled backups.</summary>
    public bool HasBackups { get; }

    /// <summary>The value of <c>kv.cluster.restore-from</c> on all machines; empty for none.</summary>
    public string RestoreFrom { get; set; } = "";

    /// <summary>Called when a process ends by itself, with its message.</summary>
    public Action<SimProcess, string> OnExit { get; set; } = static (_, _) => { };

    /// <summary>The number of events of each kind.</summary>
    public IReadOnlyDictionary<string, int> Counts => _counts;

    /// <summary>The operator's steps and the disasters so far, one line each.</summary>
    public IReadOnlyList<string> Story => _story;

    /// <summary>The shared settings.</summary>
    public string Hocon => string.Create(CultureInfo.InvariantCulture, $$"""
        kv.cluster.manage = {{(IsManaged ? "on" : "off")}}
        kv.cluster.size = {{(HasClusterSize ? Wanted.Count : 0)}}
        kv.cluster.restore-from = {{HoconText.Quote(RestoreFrom)}}
        kv.backup { directory = {{HoconText.Quote(HasBackups ? BackupDirectory : "")}}, interval = {{BackupInterval.TotalSeconds}}s, keep = {{_backupsKept}} }
        """);

    public MemberService ServiceOn(SimMachine machine) => Services[machine.Number - 1];

    /// <summary>Counts a fault that is too frequent for the story.</summary>
    public void Count(string kind, int machine)
    {
        _counts[kind] = _counts.GetValueOrDefault(kind) + 1;
        World.Happened(Happening.Fault, machine, Fingerprint.Of(kind), 0);
        World.Trace?.Write($"n{machine} FAULT {kind}");
    }

    /// <summary>Counts an event and adds it to the story.</summary>
    public void Record(string kind, string details)
    {
        _counts[kind] = _counts.GetValueOrDefault(kind) + 1;
        _story.Add(string.Create(CultureInfo.InvariantCulture, $"{World.Timeline.Now / 1e7,7:F1} s  {kind}: {details}"));
        World.Happened(Happening.Fault, 0, Fingerprint.Of(kind), 0);
        World.Trace?.Write($"STEP {kind}: {details}");
    }

    /// <summary>Draws a time between two numbers of seconds.</summary>
    public TimeSpan Seconds(double least, double most) => TimeSpan.FromSeconds(least + ((most - least) * Random.NextDouble()));

    /// <summary>Draws one of some items.</summary>
    public T OneOf<T>(IReadOnlyList<T> items) => items[Random.NextInt(items.Count)];

    /// <summary>Draws some services, in the order of their machines.</summary>
    public IReadOnlyList<MemberService> SomeOf(IEnumerable<MemberService> services, int count) =>
        [.. services.OrderBy(_ => Random.NextULong()).Take(count).OrderBy(static service => service.Machine.Number)];

    /// <summary>Lets time pass.</summary>
    public void Wait(TimeSpan span) => World.RunUntil(static () => false, span);

    /// <summary>Lets time pass until a condition holds, which is tested five times a second.</summary>
    /// <returns>Whether it holds.</returns>
    public bool WaitUntil(Func<bool> condition, TimeSpan limit)
    {
        var until = World.Timeline.Now + limit.Ticks;
        while (!condition())
        {
            if (World.Timeline.Now >= until)
            {
                return false;
            }

            Wait(TimeSpan.FromMilliseconds(200));
        }

        return true;
    }

    /// <summary>Runs an action at an interval for the rest of the run.</summary>
    public void Every(TimeSpan interval, Action action) => World.Timeline.After(interval, () =>
    {
        action();
        Every(interval, action);
    });

    public override string ToString() => $"managed {IsManaged}, cluster size set {HasClusterSize}, backups kept {(HasBackups ? _backupsKept : 0)}";
}
