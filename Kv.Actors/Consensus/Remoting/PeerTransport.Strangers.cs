using Akka.Actor;
using Kv.Actors.Model;
using Kv.Actors.Peers;

namespace Kv.Actors.Remoting;

/// <content>Streams from and to processes that have not proved to be members: see <see cref="PeerStreamHead.Distrust"/>.</content>
internal sealed partial class PeerTransport
{
    /// <summary>Begins every <see cref="PeerStreamHead.Distrust"/>.</summary>
    internal const string NoCredential = "the caller has no credential";

    /// <summary>The URLs at which other members reach this one.</summary>
    internal IReadOnlyList<string> PeerUrls { get; init; } = [];

    /// <summary>
    /// A stranger may open the streams for member lists, which name no member. Before the node starts it may also ping: a member without data cannot
    /// verify the cluster that it must not replace.
    /// </summary>
    private string? WhyNotStranger(PeerStreamHead head)
    {
        if (WasRemoved(head))
        {
            return RemovedMember;
        }

        var isAllowed = head.Kind switch
        {
            PeerStreamKind.Prompt => head.From.Value == 0 || Member is null,
            PeerStreamKind.ReversedPrompt => head.From.Value == 0,
            PeerStreamKind.Akka => AkkaGuard is not null,      // which has accepted its address
            _ => false,
        };
        return isAllowed ? null : head.Distrust;
    }

    /// <summary>Passes on the only messages that a stranger may send.</summary>
    /// <param name="hadStarted">Whether the node ran when the stream was accepted.</param>
    private async Task ReadStrangerAsync(PeerFrameReader reader, bool hadStarted, CancellationToken ended)
    {
        var unread = 0;
        while (await reader.ReadAsync(ended).ConfigureAwait(false) is { Length: > 0 } bytes)
        {
            if (!hadStarted && Member is not null)
            {
                return;                                        // the node may know the caller, which calls again
            }

            var message = PeerWire.Decode(bytes);
            if (message is PeerMessage.Ping or PeerMessage.MemberListRequest or PeerMessage.MemberListResponse)
            {
                Endpoint.Tell(message with { IsFromStranger = true }, ActorRefs.NoSender);
            }

            unread += bytes.Length;
            if (unread > MaxUnreadBytes)
            {
                await WaitForEndpointAsync(ended).ConfigureAwait(false);
                unread = 0;
            }
        }
    }

    /// <summary>
    /// Pings a process that gets no member's stream, or accepts none. It may have lost its data or have an old volume, and then needs to know that this
    /// cluster runs.
    /// </summary>
    private async Task PingStrangerAsync(string url, NodeId to, CancellationToken cancel)
    {
        var (cluster, self, _) = Identity;
        var ping = new PeerMessage.Ping(MonotonicTime.Now(_clock), [.. PeerUrls])
        {
            Cluster = cluster,
            From = self,
            To = to,
            Lineage = Status?.Lineage.Tag ?? default,
        };
        try
        {
            var stream = await CallAsync(url, new PeerStreamHead(PeerStreamKind.Prompt, default, default, default), cancel).ConfigureAwait(false);
            await using (stream.ConfigureAwait(false))
            {
                await SendOneAsync(stream, ping, cancel).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (failure is TimeoutException || PeerStreamWriter.IsEnd(failure))
        {
            _log.Debug("no ping was sent to {0}: {1}", url, failure.Message);
        }
    }
}
