using Kv.Actors.Model;

namespace Kv.Simulation.Extensions;

/// <summary>A fault that strikes a write of an extension.</summary>
internal enum WriteFault
{
    Lost,
    AnswerLost,
    AppliedLate,
    KillAfter,
    KillBefore,
    Deposed,
    Compaction,
    Delay,
}

/// <summary>The faults of one seed. Most seeds have few kinds, because one fault can hide another: a restart or a compaction repairs a lost write.</summary>
/// <param name="Kinds">They strike in turn.</param>
internal sealed record SeedFaults(params WriteFault[] Kinds)
{
    private static readonly WriteFault[] _all = Enum.GetValues<WriteFault>();

    /// <summary>The faults of the default seeds, from 1.</summary>
    private static readonly SeedFaults[] _defaults =
    [
        new(WriteFault.AnswerLost, WriteFault.Lost, WriteFault.AppliedLate) { MaxWritesBetween = 1 },
        new(WriteFault.KillAfter, WriteFault.KillBefore) { MaxWritesBetween = 1 },
        new(WriteFault.Compaction),
        new(WriteFault.Deposed),
        new(WriteFault.Delay) { MaxWritesBetween = 1, Durations = [0.2, 1, 1, 4] },
        new(_all) { HasMachineFaults = true },
        new(WriteFault.Lost) { MaxWritesBetween = 0, Durations = [5] },
        new(WriteFault.Deposed, WriteFault.KillAfter, WriteFault.AnswerLost) { Durations = [3] },
        new(WriteFault.AnswerLost, WriteFault.KillAfter, WriteFault.Delay, WriteFault.Deposed) { HasMachineFaults = true, Durations = [0.3] },
        new(WriteFault.Delay) { MaxWritesBetween = 0, Once = WriteFault.KillAfter },
    ];

    /// <summary>The seeds that together have every kind alone, and short and long faults.</summary>
    public static IReadOnlyList<int> DefaultSeeds { get; } = [.. Enumerable.Range(1, _defaults.Length)];

    /// <summary>The most writes that pass between two faults.</summary>
    public int MaxWritesBetween { get; private init; } = 3;

    /// <summary>Each fault draws one of these factors for its usual duration.</summary>
    public double[] Durations { get; private init; } = [1];

    /// <summary>Strikes only the third time, so that no later fault of its kind repairs what follows it.</summary>
    public WriteFault? Once { get; private init; }

    /// <summary>Whether machines, disks and the network fail at random moments too.</summary>
    public bool HasMachineFaults { get; private init; }

    /// <summary>Returns the kind of a fault, counted from 0.</summary>
    public WriteFault KindOf(int number) => number == 2 && Once is { } once ? once : Kinds[number % Kinds.Length];

    public static SeedFaults Of(int seed, bool compacts)
    {
        var faults = seed >= 1 && seed <= _defaults.Length ? _defaults[seed - 1] : Draw(new Prng((ulong)seed ^ 0x5eed));
        return faults with { Kinds = Array.ConvertAll(faults.Kinds, kind => kind == WriteFault.Compaction && !compacts ? WriteFault.Delay : kind) };
    }

    private static SeedFaults Draw(Prng random)
    {
        var always = _all[random.NextInt(_all.Length)];
        var share = random.NextDouble();
        return new SeedFaults([.. _all.Where(kind => kind == always || random.NextBool(share * share))])
        {
            MaxWritesBetween = 1 + random.NextInt(4),
            Durations = [Math.Pow(2, random.NextInt(5) - 2)],
            HasMachineFaults = random.NextBool(1.0 / 3),
            Once = random.NextBool(0.25) ? WriteFault.KillAfter : null,
        };
    }
}
