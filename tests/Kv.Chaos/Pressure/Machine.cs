namespace Kv.Chaos.Pressure;

/// <summary>A fault that is injected during the load.</summary>
internal enum Disruption
{
    None,

    /// <summary>All disks stall for two seconds of every four.</summary>
    StalledDisks,

    /// <summary>The leader runs for 30 ms of every 100.</summary>
    ThrottledLeader,

    /// <summary>A follower runs for 30 ms of every 100.</summary>
    ThrottledFollower,

    /// <summary>A follower is paused, so that it needs a snapshot afterwards.</summary>
    PausedFollower,
}

/// <summary>The members and their machines.</summary>
/// <param name="Mebibytes">The memory limit of each member's control group.</param>
/// <param name="Processors">The number that the runtime reports.</param>
internal sealed record Machine(int Members, int Mebibytes, int Processors, bool HasTls, Disruption Disruption)
{
    /// <summary>Whether clients with TLS show a certificate.</summary>
    public bool HasClientCertificates { get; init; }

    /// <summary>About the memory that the keys may take.</summary>
    public long KeyBytes => ((Mebibytes / 4L) - 3) << 20;

    /// <summary>Small machines are the most likely, because they fill in the shortest time.</summary>
    public static Machine Draw(Random random)
    {
        var members = random.OneOf(1, 1, 3);
        Disruption[] disruptions = members == 1 ? [Disruption.None, Disruption.None, Disruption.StalledDisks] : Enum.GetValues<Disruption>();
        var mebibytes = random.OneOf(256, 256, 256, 256, 256, 256, 256, 384, 512, 1024);
        return new Machine(members, mebibytes, random.OneOf(2, 16, 96, 96), random.Chance(0.4), random.OneOf(disruptions));
    }

    public override string ToString()
    {
        var tls = HasTls ? "TLS" : "no TLS";
        var certificates = HasClientCertificates ? " with client certificates" : "";
        return $"{Members} × {Mebibytes} MiB, {Processors} processors, {tls}{certificates}, disruption {Disruption}";
    }
}
