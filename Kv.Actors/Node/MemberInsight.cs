using Akka.Actor;
using Akka.Event;
using Google.Protobuf;
using Kv.Actors.Bootstrap;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;
using Kv.Persistence.Io;

namespace Kv.Actors.Node;

/// <summary>Looks further into a member and its cluster than metrics do, for the page under <c>/ui/</c>. Thread-safe; costs nothing unless it is asked.</summary>
public sealed class MemberInsight
{
    /// <summary>Time between two notes of revision and clock time.</summary>
    public static readonly TimeSpan NoteInterval = TimeSpan.FromSeconds(10);

    /// <summary>Notes in a day.</summary>
    private static readonly int _keptNotes = (int)(TimeSpan.FromDays(1) / NoteInterval);

    /// <summary>Notes with a lower revision than before that it takes to believe them: a start applies its log again.</summary>
    private const int NotesToGoBack = 6;

    private readonly KvNode _node;
    private readonly RevisionTimesFile _file;
    private Task _noting = Task.CompletedTask;
    private bool _isRead;
    private int _lower;

    /// <summary>Looks at nothing yet.</summary>
    public MemberInsight(KvNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        _node = node;
        var path = DataLayout.PathOf(node.Settings.DataDir.TrimEnd('/'), DataLayout.RevisionTimes);
        _file = new RevisionTimesFile(node.Setup.Host.Disk, path, node.Status.Cluster, _keptNotes);
    }

    /// <summary>The revisions of the last day with their times. There are none before <see cref="NoteAsync"/>.</summary>
    public RevisionTimes Times { get; } = new(_keptNotes, (long)(6 * NoteInterval).TotalMilliseconds);

    /// <summary>The last look at the directory for backups; null without one, and before the first.</summary>
    public BackupStatus? Backup => _node.Backup.Status;

    /// <summary>Notes revision and time, in memory and on disk. To be called each <see cref="NoteInterval"/>, by one caller.</summary>
    /// <returns>Completes when it is done. While a disk hangs nothing further is noted.</returns>
    public Task NoteAsync() => _noting.IsCompleted ? _noting = _node.Setup.Shared.Executor.Run("times", Note) : _noting;

    /// <summary>The last call of <see cref="NoteAsync"/>, for whoever waits for its end.</summary>
    public Task Noting => _noting;

    /// <summary>Returns what this member knows of the Akka cluster; null where it is in none.</summary>
    public AkkaClusterReport? FindAkkaCluster() => _node.AkkaCluster.Report();

    /// <summary>Has the leader hand leadership over to another voter.</summary>
    /// <returns>As <see cref="KvNode.TransferLeaderAsync"/>, or why the leader could not be asked.</returns>
    public async Task<KvError> TransferLeaderAsync(NodeId target) =>
        (await AskAsync(default, PeerRpc.TransferLeader, new MoveLeaderRequest { TargetID = target.Value }.ToByteArray(), _node.Settings.RequestTimeout).ConfigureAwait(false)).Error;

    /// <summary>Asks another member to execute a call.</summary>
    /// <param name="member">The member; 0 is the leader.</param>
    /// <param name="call">The kind of the call.</param>
    /// <param name="body">The encoded request.</param>
    /// <param name="limit">Time that it has for the answer.</param>
    /// <returns>The answer, or an error: <see cref="KvError.NotCapable"/> from a release that does not know the call, <see cref="KvError.Timeout"/> when there was none in time.</returns>
    public async Task<PeerReply> AskAsync(NodeId member, PeerRpc call, ReadOnlyMemory<byte> body, TimeSpan limit)
    {
        var reply = _node.Setup.Shared.Executor.Promise<PeerReply>();
        _node.Actors.Peers.Tell(new PeerCommand.Call(member, call, body, reply), ActorRefs.NoSender);
        try
        {
            return await reply.Task.WaitAsync(limit, _node.Setup.Shared.Clock).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            var late = new PeerReply(KvError.Timeout, default);
            reply.TrySetResult(late);                          // whoever keeps the call may forget it
            return late;
        }
    }

    private void Note()
    {
        try
        {
            ReadOnce();
            var (raft, revision) = (_node.Status.Raft, _node.PublishedState.Current.Kv.CurrentRevision);
            var isLower = revision < Times.Last?.Revision;
            _lower = isLower ? _lower + 1 : 0;
            if (!raft.HasLeader || (isLower && _lower < NotesToGoBack))
            {
                return;                                        // its state may be that of an earlier time
            }

            var note = new RevisionNote(revision, _node.Setup.Shared.Clock.GetUtcNow().ToUnixTimeMilliseconds());
            Times.Add(note);
            _file.Append(note, Times);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return;                                            // a full disk, perhaps: the notes are in memory, and the next call writes them
        }
    }

    private void ReadOnce()
    {
        if (_isRead)
        {
            return;
        }

        _isRead = true;
        var notes = _file.Read(out var problem);
        foreach (var note in notes)
        {
            Times.Add(note);
        }

        if (problem is not null)
        {
            Logging.GetLogger(_node.System, nameof(MemberInsight)).Warning(
                "the notes on when revisions were made cannot be used, and begin anew; the old ones are kept with {0} behind their name: {1}", RevisionTimesFile.AsideSuffix, problem);
        }
    }
}
