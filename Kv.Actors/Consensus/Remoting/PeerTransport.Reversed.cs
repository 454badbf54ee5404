using System.Collections.Concurrent;
using Kv.Actors.Model;
using Kv.Actors.Peers;

namespace Kv.Actors.Remoting;

/// <content>
/// Reversed streams, with which a member serves although the others cannot call it.
/// <code>
///  m3 ──── calls, and sends ────► m1
///  m3 ◄╳── calls ──────────────── m1       a closed port, or a wrong URL
///  m3 ──── calls, and receives ─► m1       m1 sends a <see cref="SenderPreface"/>, and then its messages
/// </code>
/// A joining member has no id. Its reversed stream has the number of its question in place of an incarnation, and carries one answer.
/// </content>
internal sealed partial class PeerTransport
{
    private const string RemovedMember = "the member has been permanently removed from the cluster";

    private readonly ConcurrentDictionary<ulong, TaskCompletionSource<PeerMessage.MemberListResponse>> _joiners = new();
    private volatile bool _hasBeenCalled;

    /// <summary>Whether a member has a stream to this one that it has opened itself. Without an id: whether any member ever had one.</summary>
    internal bool IsCalledBy(NodeId member) =>
        member.Value == 0 ? _hasBeenCalled : _inbound.Any(inbound => inbound.Key.Head.From == member && !inbound.Key.Head.IsReversed);

    /// <summary>Sends a member list over a reversed stream, if the member that has asked for it waits on one.</summary>
    internal void AnswerJoiner(PeerMessage.MemberListResponse answer) => _joiners.GetValueOrDefault(answer.Number)?.TrySetResult(answer);

    /// <summary>Opens a reversed stream, and delivers its messages until it ends. Returns false if the member does not send over it.</summary>
    /// <param name="sender">The member; 0 if this one is joining.</param>
    /// <param name="question">The number of a joining member's question.</param>
    internal async Task<bool> TryReceiveAsync(string url, PeerStreamKind kind, NodeId sender, ulong question)
    {
        var stop = _disposed.Token;
        var (cluster, self, _) = Identity;
        var head = new PeerStreamHead(kind, Cluster: default, From: default, To: default) { Incarnation = question };
        try
        {
            var isJoining = sender.Value == 0;
            var opening = isJoining ? CallAsync(url, head, stop) : ConnectAsync(url, kind, sender, stop);
            var stream = await opening.ConfigureAwait(false);
            await using (stream.ConfigureAwait(false))
            {
                if (!isJoining)
                {
                    var named = new PeerStreamHead(kind, cluster, sender, self);
                    head = await SenderPreface.ReadAsync(stream, named, stop).WaitAsync(_connectTimeout, _clock, stop).ConfigureAwait(false);
                }

                if (WhyNot(head) is not null)
                {
                    return false;
                }

                // A joining member does not verify the members that it asks.
                head = isJoining ? head with { Distrust = NoCredential } : head;
                await ReceiveAsync(head, stream, url, stop).ConfigureAwait(false);
                return true;
            }
        }
        catch (Exception failure) when (failure is TimeoutException || PeerStreamWriter.IsEnd(failure))
        {
            _log.Debug("no reversed stream from member {0}: {1}", sender, failure.Message);
            return false;
        }
    }

    /// <summary>Whether the caller was removed from this lineage. No other stream can tell it that.</summary>
    private bool WasRemoved(PeerStreamHead head) =>
        head.Lineage != 0 && Member is { } own && head.Lineage == own.Status.Lineage.Id && own.PublishedState.Current.Members.WasRemoved(head.From);

    private async Task SendReversedAsync(PeerStreamHead head, Stream stream, CancellationToken ended)
    {
        try
        {
            var sending = head.From.Value == 0 ? SendToJoinerAsync(head, stream, ended) : SendToMemberAsync(head, stream, ended);
            await sending.ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is TimeoutException || PeerStreamWriter.IsEnd(failure))
        {
            _log.Debug("a reversed stream to member {0} ended: {1}", head.From, failure.Message);
        }
    }

    /// <summary>Only a member whose own messages are accepted gets any. A second restore of this cluster's backup has the same ids.</summary>
    private async Task SendToMemberAsync(PeerStreamHead head, Stream stream, CancellationToken ended)
    {
        var isHeard = Member is not { } own || own.Connected.ConnectedSince(head.From) is not null;
        if (isHeard && ConnectionsTo(head.From).FirstOrDefault() is { } connection)
        {
            await SenderPreface.WriteAsync(stream, Identity.Incarnation, Status?.Lineage.Tag ?? default, ended).ConfigureAwait(false);
            await connection.SendOverAsync(stream, head.IsBulk).ConfigureAwait(false);
        }
    }

    /// <summary>A stranger gets the member list only at the URL that it has named, so this stream can only bring it a refusal.</summary>
    private async Task SendToJoinerAsync(PeerStreamHead head, Stream stream, CancellationToken ended)
    {
        var question = head.Incarnation;
        var answered = new TaskCompletionSource<PeerMessage.MemberListResponse>(TaskCreationOptions.RunContinuationsAsynchronously);
        _joiners[question] = answered;
        try
        {
            var answer = await answered.Task.WaitAsync(_connectTimeout, _clock, ended).ConfigureAwait(false);
            if (head.Distrust is null || answer.NeedsCredential)
            {
                await SendOneAsync(stream, answer, ended).ConfigureAwait(false);
            }
        }
        finally
        {
            _joiners.TryRemove(KeyValuePair.Create(question, answered));
        }
    }

    /// <summary>Writes the only message of a stream.</summary>
    /// <exception cref="TimeoutException">The stream has failed, or does not accept the message.</exception>
    private Task SendOneAsync(Stream stream, PeerMessage message, CancellationToken ended)
    {
        var queue = new PeerSendQueue(_queueBytes, PromptBufferBytes);
        queue.TryAdd(message);
        var written = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        new PeerStreamWriter(stream, queue, new Lock(), written.SetResult).Flush();
        return written.Task.WaitAsync(_connectTimeout, _clock, ended);
    }
}
