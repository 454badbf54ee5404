using Akka.Actor;
using Akka.Event;
using Google.Protobuf;
using Kv.Actors.Bootstrap;
using Kv.Actors.ContinuousBackup;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Persistence.Io;

namespace Kv.Actors.Node;

/// <summary>Provides the web UI with details about a member and its cluster. Thread-safe; does no work unless it is called.</summary>
public sealed class MemberInsight
{
    /// <summary>Interval at which the revision and the time are recorded.</summary>
    public static readonly TimeSpan NoteInterval = TimeSpan.FromSeconds(10);

    /// <summary>Number of records in a day.</summary>
    private static readonly int _keptNotes = (int)(TimeSpan.FromDays(1) / NoteInterval);

    /// <summary>Number of consecutive lower revisions before one is recorded. The revision is lower for a while when a start replays the log.</summary>
    private const int NotesToGoBack = 6;

    private readonly KvNode _node;
    private readonly RevisionTimesFile _file;
    private Task _noting = Task.CompletedTask;
    private bool _isRead;
    private int _lower;

    /// <summary>Creates the object without reading anything.</summary>
    public MemberInsight(KvNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        _node = node;
        var path = DataLayout.PathOf(node.Settings.DataDir.TrimEnd('/'), DataLayout.RevisionTimes);
        _file = new RevisionTimesFile(node.Setup.Host.Disk, path, node.Status.Cluster, _keptNotes);
    }

    /// <summary>The revisions of the last day with their times. There are none before <see cref="NoteAsync"/>.</summary>
    public RevisionTimes Times { get; } = new(_keptNotes, (long)(6 * NoteInterval).TotalMilliseconds);

    /// <summary>The result of the last poll of the backup directory; null without a directory, and before the first poll.</summary>
    public BackupStatus? Backup => _node.Backup.Status;

    /// <summary>The state of the continuous backup; null without one.</summary>
    internal ContinuousBackupStatus? ContinuousBackup => _node.ContinuousBackup.Status;

    /// <summary>Records the revision and the time, in memory and on disk. A single caller calls it every <see cref="NoteInterval"/>.</summary>
    /// <returns>Completes when the record is written. While the disk hangs, further calls record nothing.</returns>
    public Task NoteAsync() => _noting.IsCompleted ? _noting = _node.Setup.Shared.Executor.Run("times", Note) : _noting;

    /// <summary>The task of the last call of <see cref="NoteAsync"/>.</summary>
    public Task Noting => _noting;

    /// <summary>Describes the Akka cluster as this member sees it; null if it is in none.</summary>
    public AkkaClusterReport? FindAkkaCluster() => _node.AkkaCluster.Report();

    /// <summary>Has the leader hand leadership over to another voter.</summary>
    /// <returns>As <see cref="KvNode.TransferLeaderAsync"/>, or why the leader could not be asked.</returns>
    public async Task<KvError> TransferLeaderAsync(NodeId target) =>
        (await AskAsync(
            default, PeerRpc.TransferLeader, new MoveLeaderRequest { TargetID = target.Value }.ToByteArray(),
            _node.Settings.RequestTimeout).ConfigureAwait(false)).Error;

    /// <summary>Asks another member to execute a call.</summary>
    /// <param name="member">The member; 0 is the leader.</param>
    /// <param name="call">The kind of the call.</param>
    /// <param name="body">The encoded request.</param>
    /// <param name="limit">The timeout.</param>
    /// <returns>
    /// The answer, or an error: <see cref="KvError.NotCapable"/> from a release that does not know the call,
    /// <see cref="KvError.Timeout"/> when there was none in time.
    /// </returns>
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
            reply.TrySetResult(late);                          // lets the actor that tracks the call forget it
            return late;
        }
    }

    /// <inheritdoc cref="SettingsList.Of"/>
    internal IEnumerable<string> ListSettings() => SettingsList.Of(_node.System.Settings.Config);

    /// <summary>Returns how far this leader has replicated to a member; null if Raft does not track that member or does not answer in time.</summary>
    internal async Task<MemberProgress?> FindProgressAsync(NodeId member)
    {
        try
        {
            var asked = _node.Setup.AskAsync<MemberProgress?>(_node.Actors.Raft, answer => new RaftCommand.AskProgress(member.Value, answer));
            return await asked.ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return null;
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
                return;                                        // the state may be stale
            }

            var note = new RevisionNote(revision, _node.Setup.Shared.Clock.GetUtcNow().ToUnixTimeMilliseconds());
            Times.Add(note);
            _file.Append(note, Times);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return;                                            // the disk may be full; the records are in memory, and the next call writes them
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
                "the file with the times of revisions cannot be read and is started again; the old file is kept with the suffix {0}: {1}",
                RevisionTimesFile.AsideSuffix, problem);
        }
    }
}
