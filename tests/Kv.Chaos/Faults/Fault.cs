namespace Kv.Chaos.Faults;

/// <summary>The member that a fault affects, chosen when it begins.</summary>
internal enum Target
{
    /// <summary>The current leader.</summary>
    Leader,

    /// <summary>A member that does not lead.</summary>
    Follower,

    /// <summary>Any one.</summary>
    Any,
}

/// <summary>The closed list of faults.</summary>
internal abstract record Fault
{
    private Fault() { }

    /// <summary>For the summary.</summary>
    public abstract string Kind { get; }

    /// <summary>Kills a member (kill -9), which is started again afterwards.</summary>
    public sealed record Kill(Target Target) : Fault
    {
        public override string Kind => $"kill -9 {Words(Target)}";
    }

    /// <summary>Kills all members at once (kill -9), as a power failure does.</summary>
    public sealed record KillAll : Fault
    {
        public override string Kind => "kill -9 all";
    }

    /// <summary>Pauses a member (SIGSTOP, later SIGCONT), which does not notice the time that has passed.</summary>
    public sealed record Pause(Target Target) : Fault
    {
        public override string Kind => $"pause {Words(Target)}";
    }

    /// <summary>Stops a member gracefully (SIGTERM) and starts it again.</summary>
    public sealed record Restart(Target Target) : Fault
    {
        public override string Kind => $"restart {Words(Target)}";
    }

    /// <summary>Cuts all links of one member in both directions; clients still reach it.</summary>
    public sealed record Isolate(Target Target, bool Reset) : Fault
    {
        public override string Kind => $"isolate {Words(Target)}{(Reset ? " by resets" : "")}";
    }

    /// <summary>Cuts one link in both directions; the third member still reaches both.</summary>
    public sealed record CutLink(Target Target) : Fault
    {
        public override string Kind => $"cut one link of {Words(Target)}";
    }

    /// <summary>Cuts one member's outgoing links.</summary>
    public sealed record Mute(Target Target) : Fault
    {
        public override string Kind => $"mute {Words(Target)}";
    }

    /// <summary>Cuts one member's incoming links.</summary>
    public sealed record Deafen(Target Target) : Fault
    {
        public override string Kind => $"deafen {Words(Target)}";
    }

    /// <summary>Delays all links.</summary>
    public sealed record SlowLinks(int Milliseconds) : Fault
    {
        public override string Kind => "slow links";
    }

    /// <summary>Cuts and restores a member's links repeatedly.</summary>
    public sealed record Flap(Target Target) : Fault
    {
        public override string Kind => $"flapping links of {Words(Target)}";
    }

    /// <summary>Fills the small disk; its member may end, and is started again when there is space.</summary>
    public sealed record FillDisk : Fault
    {
        public override string Kind => "disk full";
    }

    /// <summary>
    /// Replaces a member's data directory with a slightly older copy: a backup, whose files have new timestamps, or an image, which keeps them.
    /// </summary>
    public sealed record GoBack(Target Target, bool KeepsTimes) : Fault
    {
        public override string Kind => $"old {(KeepsTimes ? "image" : "backup")} of {Words(Target)}";
    }

    /// <summary>
    /// Replaces the CA, certificate and key of each member in turn, then breaks all peer connections to force new handshakes. Members may refuse each
    /// other until the last has its files.
    /// </summary>
    public sealed record Renew : Fault
    {
        public override string Kind => "renew certificates";
    }

    /// <summary>Asks the leader to hand leadership over.</summary>
    public sealed record MoveLeader : Fault
    {
        public override string Kind => "move leader";
    }

    private static string Words(Target target) => target == Target.Any ? "one" : target.ToString().ToLowerInvariant();
}

/// <summary>A fault with its duration, the pause after it, and whether the next fault overlaps it.</summary>
internal sealed record PlannedFault(Fault Fault, TimeSpan Lasts, TimeSpan Rest, bool Overlaps);
