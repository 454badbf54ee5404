using Kv.Chaos.Pressure.Amplifiers;
using Kv.Chaos.Pressure.Shapes;
using Kv.Chaos.Pressure.Store;

namespace Kv.Chaos.Pressure;

/// <summary>Everything that a seed determines.</summary>
internal sealed record PressurePlan(int Seed, Machine Machine, StorePlan Store, IReadOnlyList<Shape> Shapes)
{
    /// <summary>The duration of the load. A backlog behind a slow member takes longer to build up, and so do thousands of TLS connections.</summary>
    public TimeSpan Time
    {
        get
        {
            var isThrottled = Machine.Disruption is Disruption.ThrottledLeader or Disruption.ThrottledFollower;
            var hasManyHandshakes = Machine.HasTls && Shapes.Sum(static shape => shape.Crowd.Clients) > 2000;
            return TimeSpan.FromSeconds(isThrottled || hasManyHandshakes ? 25 : 10);
        }
    }

    /// <summary>Runs after the load; null for none.</summary>
    public Amplifier? Amplifier { get; init; }

    public static PressurePlan Draw(int seed)
    {
        var random = new Random(ClientSeed.Of(seed, "pressure"));
        var machine = Machine.Draw(random);
        var store = StorePlan.Draw(random, machine.KeyBytes);
        var shapes = Enumerable.Range(0, random.Next(2, 5)).Select(_ => DrawShape(random, store)).ToList();
        machine = machine with { HasClientCertificates = machine.HasTls && random.Chance(0.5) };
        return new PressurePlan(seed, machine, store, shapes) { Amplifier = random.Chance(0.6) ? Amplifier.Draw(random) : null };
    }

    public override string ToString() =>
        string.Join("\n  ", ((object?[])[$"seed {Seed}: {Machine}", $"store: {Store}", .. Shapes, Amplifier]).OfType<object>());

    private static Shape DrawShape(Random random, StorePlan store) => random.Next(100) switch
    {
        < 66 => EtcdShape.Draw(random, store, isJson: false),
        < 76 => EtcdShape.Draw(random, store, isJson: true),
        < 86 => ConsulShape.Draw(random, store),
        _ => ZooKeeperShape.Draw(random),
    };
}
