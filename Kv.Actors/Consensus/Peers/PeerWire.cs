using System.Text.Json;
using Google.Protobuf;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Persistence.GarbageCollection;
using Proto = Kv.Actors.Protos.Raft;

namespace Kv.Actors.Peers;

/// <summary>Encodes <see cref="PeerMessage"/>s as <c>PeerEnvelope</c> of <c>Protos/raft.proto</c>.</summary>
/// <remarks>
/// Raft messages are encoded by hand, in one pass into one array, because every write passes through here once per follower. Snapshot chunks are also encoded
/// by hand: the generated code makes an extra copy of each received chunk, and clears each array before filling it.
/// </remarks>
public static class PeerWire
{
    private const int RaftField = 10, ChunkField = Proto.PeerEnvelope.SnapshotChunkFieldNumber;

    /// <summary>Encodes a message.</summary>
    public static byte[] Encode(PeerMessage message)
    {
        var encoder = new PeerEncoder(message);
        var bytes = LargeArrays.Allocate(encoder.Size);
        encoder.Write(bytes);
        return bytes;
    }

    /// <summary>
    /// Decodes a message, which refers to the input bytes without copying them. Never throws: invalid bytes give <see cref="PeerMessage.Unreadable"/>.
    /// </summary>
    public static PeerMessage Decode(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            return Read(bytes);
        }
        catch (Exception bad) when (bad is RaftWireException or InvalidProtocolBufferException or JsonException or ArgumentException)
        {
            return new PeerMessage.Unreadable(bad.Message);
        }
    }

    /// <summary>Estimates the size of a message without encoding it, for metrics. O(entries).</summary>
    public static long RoughSize(PeerMessage message) => message switch
    {
        PeerMessage.Consensus { Message: var inner } => RoughSize(inner),
        PeerMessage.SnapshotChunk chunk => 96 + chunk.Data.Length,
        PeerMessage.Ask ask => 64 + ask.Body.Length,
        PeerMessage.Answer answer => 64 + answer.Body.Length,
        _ => 64,
    };

    private static long RoughSize(RaftMessage message)
    {
        var bytes = 64L;
        if (message is RaftMessage.Append append)
        {
            foreach (var entry in append.Entries)
            {
                bytes += entry.Size;
            }
        }
        else if (message is RaftMessage.Propose propose)
        {
            foreach (var entry in propose.Entries)
            {
                bytes += entry.Size;
            }
        }

        return bytes;
    }

    internal static int Size(PeerMessage.Consensus consensus, int messageSize) => HeadSize(consensus)
        + ProtoWriter.Size(5, consensus.Incarnation) + ProtoWriter.Size(6, consensus.Number) + ProtoWriter.NestedSize(RaftField, messageSize);

    internal static void Write(PeerMessage.Consensus consensus, int messageSize, Span<byte> destination)
    {
        var writer = new ProtoWriter(destination);
        WriteHead(ref writer, consensus);
        writer.Number(5, consensus.Incarnation);
        writer.Number(6, consensus.Number);
        writer.Nested(RaftField, messageSize);
        RaftWire.Write(ref writer, consensus.Message);
    }

    internal static int BodySize(PeerMessage.SnapshotChunk chunk) => ProtoWriter.Size(1, chunk.Id.Span) + ProtoWriter.Size(2, (ulong)chunk.Offset)
        + ProtoWriter.Size(3, chunk.Data.Span) + ProtoWriter.Size(4, chunk.IsTail ? 1UL : 0);

    internal static int Size(PeerMessage.SnapshotChunk chunk, int bodySize) => HeadSize(chunk) + ProtoWriter.NestedSize(ChunkField, bodySize);

    internal static void Write(PeerMessage.SnapshotChunk chunk, int bodySize, Span<byte> destination)
    {
        var writer = new ProtoWriter(destination);
        WriteHead(ref writer, chunk);
        writer.Nested(ChunkField, bodySize);
        writer.Bytes(1, chunk.Id.Span);
        writer.Number(2, (ulong)chunk.Offset);
        writer.Bytes(3, chunk.Data.Span);
        writer.Flag(4, chunk.IsTail);
    }

    private static int HeadSize(PeerMessage message) =>
        ProtoWriter.Size(1, message.Cluster.Value) + ProtoWriter.Size(2, message.From.Value) + ProtoWriter.Size(3, message.To.Value)
        + ProtoWriter.Size(7, message.Lineage.Id) + ProtoWriter.Size(8, message.Lineage.Basis);

    private static void WriteHead(ref ProtoWriter writer, PeerMessage message)
    {
        writer.Number(1, message.Cluster.Value);
        writer.Number(2, message.From.Value);
        writer.Number(3, message.To.Value);
        writer.Number(7, message.Lineage.Id);
        writer.Number(8, message.Lineage.Basis);
    }

    private static PeerMessage.SnapshotChunk ReadChunk(ReadOnlyMemory<byte> body)
    {
        var reader = new ProtoReader(body);
        var (id, offset, data, isTail) = (ReadOnlyMemory<byte>.Empty, 0L, ReadOnlyMemory<byte>.Empty, false);
        while (reader.NextField() is > 0 and var field)
        {
            switch (field)
            {
                case 1: id = reader.Bytes(); break;
                case 2: offset = (long)reader.Number(); break;
                case 3: data = reader.Bytes(); break;
                case 4: isTail = reader.Flag(); break;
                default: reader.Skip(); break;
            }
        }

        return new PeerMessage.SnapshotChunk(id, offset, data, isTail);
    }

    private static PeerMessage Read(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ProtoReader(bytes);
        var (cluster, from, to, incarnation, number, lineage, basis) = (0UL, 0UL, 0UL, 0UL, 0UL, 0UL, 0UL);
        var (kind, body) = (0, ReadOnlyMemory<byte>.Empty);
        while (reader.NextField() is > 0 and var field)
        {
            switch (field)
            {
                case 1: cluster = reader.Number(); break;
                case 2: from = reader.Number(); break;
                case 3: to = reader.Number(); break;
                case 5: incarnation = reader.Number(); break;
                case 6: number = reader.Number(); break;
                case 7: lineage = reader.Number(); break;
                case 8: basis = reader.Number(); break;
                case >= RaftField: (kind, body) = (field, reader.Bytes()); break;
                default: reader.Skip(); break;
            }
        }

        var read = kind switch
        {
            RaftField => new PeerMessage.Consensus(RaftWire.DecodeMessage(body), incarnation, number),
            ChunkField => ReadChunk(body),
            _ => Read(kind, body.Span),
        };
        return read with { Cluster = new ClusterId(cluster), From = new NodeId(from), To = new NodeId(to), Lineage = new LineageTag(lineage, basis) };
    }

    private static PeerMessage Read(int kind, ReadOnlySpan<byte> body)
    {
        switch (kind)
        {
            case Proto.PeerEnvelope.PingFieldNumber:
                var ping = Proto.PeerPing.Parser.ParseFrom(body);
                return new PeerMessage.Ping(new MonotonicTime(ping.SentAt), [.. ping.PeerUrls]);
            case Proto.PeerEnvelope.PongFieldNumber:
                var pong = Proto.PeerPong.Parser.ParseFrom(body);
                return new PeerMessage.Pong(new MonotonicTime(pong.SentAt));
            case Proto.PeerEnvelope.AskFieldNumber:
                var ask = Proto.PeerAsk.Parser.ParseFrom(body);
                return new PeerMessage.Ask(ask.Id, (PeerRpc)ask.Call, ask.Body.Memory);
            case Proto.PeerEnvelope.AnswerFieldNumber:
                var answer = Proto.PeerAnswer.Parser.ParseFrom(body);
                return new PeerMessage.Answer(answer.Id, ErrorOf(answer.Error), answer.Body.Memory);
            case Proto.PeerEnvelope.RemovedFieldNumber:
                return new PeerMessage.Removed();
            case Proto.PeerEnvelope.SnapshotOfferFieldNumber:
                var offer = Proto.SnapshotOffer.Parser.ParseFrom(body);
                return new PeerMessage.SnapshotOffer(MetaOf(offer), offer.Term, offer.Id.Memory, offer.AboutBytes) { HasSegments = offer.HasSegments };
            case Proto.PeerEnvelope.SnapshotAckFieldNumber:
                var ack = Proto.SnapshotAck.Parser.ParseFrom(body);
                return new PeerMessage.SnapshotAck(ack.Id.Memory, ack.Offset, (SnapshotState)ack.State, ack.Reason) { ReadsSegments = ack.ReadsSegments };
            case Proto.PeerEnvelope.MemberListRequestFieldNumber:
                var members = Proto.MemberListRequest.Parser.ParseFrom(body);
                return new PeerMessage.MemberListRequest([.. members.PeerUrls], members.Number)
                {
                    Rejoins = members.Rejoins,
                    Name = members.Name,
                    IsReplica = members.IsReplica,
                };
            case Proto.PeerEnvelope.MemberListResponseFieldNumber:
                var belong = Proto.MemberListResponse.Parser.ParseFrom(body);
                return new PeerMessage.MemberListResponse(
                    [.. belong.Members.Select(static json => ClusterMember.FromJson(json.Span))], [.. belong.Removed], belong.Number)
                {
                    Wait = belong.Wait,
                    SenderLineage = LineageJson.Parse(belong.Lineage),
                    MayBeBehind = belong.MayBeBehind,
                    KnowsReplicas = belong.KnowsReplicas,
                    NeedsCredential = belong.NeedsCredential,
                };
            default:
                return new PeerMessage.Unreadable($"a message of kind {kind}, which this version does not know");
        }
    }

    internal static Proto.PeerEnvelope Envelope(PeerMessage message)
    {
        var envelope = new Proto.PeerEnvelope { Cluster = message.Cluster.Value, From = message.From.Value, To = message.To.Value };
        (envelope.Lineage, envelope.LineageBasis) = message.Lineage;
        switch (message)
        {
            case PeerMessage.Ping ping:
                envelope.Ping = new Proto.PeerPing { SentAt = ping.SentAt.Nanoseconds, PeerUrls = { ping.PeerUrls } };
                break;
            case PeerMessage.Pong pong:
                envelope.Pong = new Proto.PeerPong { SentAt = pong.SentAt.Nanoseconds };
                break;
            case PeerMessage.Ask ask:
                envelope.Ask = new Proto.PeerAsk { Id = ask.Id, Call = (uint)ask.Call, Body = View(ask.Body) };
                break;
            case PeerMessage.Answer answer:
                envelope.Answer = new Proto.PeerAnswer
                {
                    Id = answer.Id,
                    Error = answer.Error == KvError.None ? "" : answer.Error.ToString(),
                    Body = View(answer.Body),
                };
                break;
            case PeerMessage.Removed:
                envelope.Removed = new Proto.PeerRemoved();
                break;
            case PeerMessage.SnapshotOffer offer:
                envelope.SnapshotOffer = new Proto.SnapshotOffer
                {
                    Install = new Proto.InstallSnapshot { Meta = MetaOf(offer.Meta) },
                    Term = offer.Term,
                    Id = View(offer.Id),
                    AboutBytes = offer.AboutBytes,
                    HasSegments = offer.HasSegments,
                };
                break;
            case PeerMessage.SnapshotAck ack:
                envelope.SnapshotAck = new Proto.SnapshotAck
                {
                    Id = View(ack.Id),
                    Offset = ack.Offset,
                    State = (Proto.SnapshotState)ack.State,
                    Reason = ack.Reason,
                    ReadsSegments = ack.ReadsSegments,
                };
                break;
            case PeerMessage.MemberListRequest ask:
                envelope.MemberListRequest = new Proto.MemberListRequest
                {
                    PeerUrls = { ask.PeerUrls },
                    Number = ask.Number,
                    Rejoins = ask.Rejoins,
                    Name = ask.Name,
                    IsReplica = ask.IsReplica,
                };
                break;
            case PeerMessage.MemberListResponse members:
                envelope.MemberListResponse = new Proto.MemberListResponse
                {
                    Members = { members.Members.Select(static member => ByteString.CopyFrom(member.ToJson())) },
                    Removed = { members.RemovedIds },
                    Number = members.Number,
                    Wait = members.Wait,
                    Lineage = members.SenderLineage.ToJson(),
                    MayBeBehind = members.MayBeBehind,
                    KnowsReplicas = members.KnowsReplicas,
                    NeedsCredential = members.NeedsCredential,
                };
                break;
            default:
                throw new ArgumentException($"{message.GetType().Name} cannot be sent.", nameof(message));
        }

        return envelope;
    }

    /// <summary>Finds an error by name. An unknown error from a later version must not be treated as success.</summary>
    private static KvError ErrorOf(string name)
    {
        if (name.Length == 0)
        {
            return KvError.None;
        }

        return Enum.TryParse<KvError>(name, out var error) ? error : KvError.Unhealthy;
    }

    private static ByteString View(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    private static SnapshotMeta MetaOf(Proto.SnapshotOffer offer)
    {
        var meta = offer.Install?.Meta ?? throw new ArgumentException("the snapshot has no metadata");
        var conf = meta.ConfState ?? new Proto.ConfState();
        return new SnapshotMeta(
            meta.Index, meta.Term, new ConfState(conf.Voters, conf.Learners, conf.VotersOutgoing, conf.LearnersNext, conf.AutoLeave))
        {
            Terms = new TermHistory([.. meta.Terms.Select(static start => new TermStart(start.Term, start.FirstIndex, start.Election))]),
        };
    }

    private static Proto.SnapshotMetadata MetaOf(SnapshotMeta meta) => new()
    {
        Index = meta.Index,
        Term = meta.Term,
        ConfState = new Proto.ConfState
        {
            Voters = { meta.ConfState.Voters },
            Learners = { meta.ConfState.Learners },
            VotersOutgoing = { meta.ConfState.VotersOutgoing },
            LearnersNext = { meta.ConfState.LearnersNext },
            AutoLeave = meta.ConfState.AutoLeave,
        },
        Terms =
        {
            meta.Terms.Starts.Select(static start => new Proto.TermStart { Term = start.Term, FirstIndex = start.FirstIndex, Election = start.Election }),
        },
    };
}
