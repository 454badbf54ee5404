using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <summary>
/// The messages that <see cref="PeersActor"/> and its children accept, besides a <c>MemberSet</c>, a <c>RaftMessage</c> to send,
/// and a received <see cref="PeerMessage"/>.
/// </summary>
internal abstract record PeerCommand
{
    private PeerCommand()
    {
    }

    /// <summary>Send a message; cluster and sender are filled in.</summary>
    public sealed record Send(NodeId To, PeerMessage Message) : PeerCommand;

    /// <summary>Ask another member to execute a call.</summary>
    /// <param name="To">Id of the member; 0 means the current leader, which may change until the call times out.</param>
    /// <param name="Kind">The kind of the call.</param>
    /// <param name="Body">The encoded request.</param>
    /// <param name="Reply">Receives the result, or an error on timeout.</param>
    public sealed record Call(NodeId To, PeerRpc Kind, ReadOnlyMemory<byte> Body, TaskCompletionSource<PeerReply> Reply) : PeerCommand;

    /// <summary>Send everything queued before this.</summary>
    public sealed record Flush : PeerCommand
    {
        public static readonly Flush Instance = new();
    }

    /// <summary>The member's process has ended: its connections were closed, and it refuses new ones.</summary>
    public sealed record Disconnected(NodeId Member) : PeerCommand;

    /// <summary>A member refuses this process, because it is connected to another process with the same member id.</summary>
    /// <param name="By">The member that refuses.</param>
    /// <param name="Instead">The process that it accepts instead.</param>
    public sealed record Refused(NodeId By, RunningMember Instead) : PeerCommand;

    /// <summary>A member with another id runs at the URL of the member that was called. It may be running on an old volume of that machine.</summary>
    public sealed record OtherMemberAt(string Url) : PeerCommand;

    /// <summary>Completes the promise when all earlier messages have been processed.</summary>
    public sealed record Barrier(TaskCompletionSource Passed) : PeerCommand;

    /// <summary>The member has become unreachable.</summary>
    public sealed record Lost : PeerCommand
    {
        public static readonly Lost Instance = new();
    }

    /// <summary>Send a ping; sent by a timer.</summary>
    public sealed record PingNow : PeerCommand
    {
        public static readonly PingNow Instance = new();
    }

    /// <summary>Check for silent members and overdue calls; sent by a timer.</summary>
    public sealed record CheckTimeouts : PeerCommand
    {
        public static readonly CheckTimeouts Instance = new();
    }
}
