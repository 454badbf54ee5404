namespace Kv.Simulation.ZooKeeper;

/// <summary>The requests that the simulated clients send. Version -1 matches every version.</summary>
internal abstract record ClientRequest
{
    private ClientRequest()
    {
    }

    public bool IsWrite => this is Create or Delete or SetData or Multi or CloseSession;

    public sealed record Create(string Path, string Data, bool IsEphemeral = false, bool IsSequential = false) : ClientRequest;

    public sealed record Delete(string Path, int Version = -1) : ClientRequest;

    public sealed record SetData(string Path, string Data, int Version = -1) : ClientRequest;

    /// <summary>Valid only inside a <see cref="Multi"/>.</summary>
    public sealed record Check(string Path, int Version) : ClientRequest;

    public sealed record Multi(IReadOnlyList<ClientRequest> Operations) : ClientRequest
    {
        public override string ToString() => $"Multi [{string.Join(", ", Operations)}]";
    }

    public sealed record Exists(string Path, bool SetsWatch = false) : ClientRequest;

    public sealed record GetData(string Path, bool SetsWatch = false) : ClientRequest;

    public sealed record GetChildren(string Path, bool SetsWatch = false) : ClientRequest;

    public sealed record AddWatch(string Path, bool IsRecursive) : ClientRequest;

    /// <summary>The first request on a new connection of a client that has watches.</summary>
    public sealed record SetWatches(long Zxid, IReadOnlyList<ClientWatch> Watches) : ClientRequest
    {
        public override string ToString() => $"SetWatches since {Zxid} [{string.Join(", ", Watches)}]";
    }

    public sealed record Sync : ClientRequest;

    public sealed record CloseSession : ClientRequest;

    /// <summary>Leaves <see cref="IsWrite"/> out of traces.</summary>
    protected virtual bool PrintMembers(System.Text.StringBuilder builder) => false;
}
