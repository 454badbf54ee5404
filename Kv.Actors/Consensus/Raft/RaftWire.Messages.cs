using System.Runtime.InteropServices;

namespace Kv.Actors.Raft;

public static partial class RaftWire
{
    /// <summary>Encodes a message between nodes, without the content of a snapshot.</summary>
    public static byte[] Encode(RaftMessage message)
    {
        var bytes = new byte[Size(message)];
        var writer = new ProtoWriter(bytes);
        Write(ref writer, message);
        return Full(bytes, writer.Position);
    }

    /// <summary>Size of an encoded message in bytes. O(entries).</summary>
    internal static int Size(RaftMessage message) => ProtoWriter.Size(1, message.From) + ProtoWriter.Size(2, message.To)
        + ProtoWriter.Size(3, message.Term) + ProtoWriter.Size(4, message.Incarnation) + ProtoWriter.Size(5, message.ToIncarnation)
        + ProtoWriter.NestedSize(BodyField(message), BodySize(message));

    /// <summary>Writes a message as a part of another.</summary>
    internal static void Write(ref ProtoWriter writer, RaftMessage message)
    {
        var (field, bodySize) = (BodyField(message), BodySize(message));
        writer.Number(1, message.From);
        writer.Number(2, message.To);
        writer.Number(3, message.Term);
        writer.Number(4, message.Incarnation);
        writer.Number(5, message.ToIncarnation);
        writer.Nested(field, bodySize);
        switch (message)
        {
            case RaftMessage.Propose m:
                WriteEntries(ref writer, 1, Entries(m));
                break;
            case RaftMessage.Append m:
                writer.Number(1, m.PrevIndex);
                writer.Number(2, m.PrevTerm);
                writer.Number(3, m.Commit);
                WriteEntries(ref writer, 4, m.Entries.AsSpan());
                writer.Number(5, m.PrevElection);
                writer.Number(6, m.LeaderDurable);
                break;
            case RaftMessage.Handshake m:
                writer.Number(1, m.AnswersIncarnation);
                writer.Number(2, m.LastIndex);
                writer.Number(3, m.LastTerm);
                writer.Number(4, m.Commit);
                writer.Flag(5, m.InDoubt);
                WritePacked(ref writer, 6, m.KnownIncarnations);
                writer.Number(7, m.KnownMatch);
                WriteTerms(ref writer, 8, m.Terms);
                writer.Flag(9, m.WantsAnswer);
                WritePacked(ref writer, 10, m.Voters);
                writer.Number(11, m.Mark);
                writer.Number(12, m.Fence);
                writer.Number(13, m.Number);
                writer.Number(14, m.AnswersNumber);
                WritePacked(ref writer, 15, m.SavedFences);
                writer.Number(16, m.NeededRevision);
                writer.Flag(17, m.CanKeepHistory);
                break;
            case RaftMessage.InstallSnapshot m:
                writer.Nested(1, Size(m.Meta));
                Write(ref writer, m.Meta);
                break;
            default:
                var n = FieldsOf(message);
                writer.Number(1, n.One);
                writer.Number(2, n.Two);
                writer.Number(3, n.Three);
                writer.Number(4, n.Four);
                writer.Number(5, n.Five);
                writer.Number(6, n.Six);
                writer.Number(7, n.Seven);
                writer.Number(8, n.Eight);
                break;
        }
    }

    /// <summary>Decodes a message.</summary>
    /// <exception cref="RaftWireException">The bytes are not a valid message, or are of a kind that this version does not know.</exception>
    public static RaftMessage DecodeMessage(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ProtoReader(bytes);
        var (from, to, term, incarnation, toIncarnation, kind, body) = (0UL, 0UL, 0UL, 0UL, 0UL, 0, ReadOnlyMemory<byte>.Empty);
        while (reader.NextField() is > 0 and var field)
        {
            switch (field)
            {
                case 1: from = reader.Number(); break;
                case 2: to = reader.Number(); break;
                case 3: term = reader.Number(); break;
                case 4: incarnation = reader.Number(); break;
                case 5: toIncarnation = reader.Number(); break;
                case >= 10 and <= 23: (kind, body) = (field, reader.Bytes()); break;
                default: reader.Skip(); break;
            }
        }

        var message = DecodeBody(ref reader, kind, body, from, to, term);
        (message.Incarnation, message.ToIncarnation) = (incarnation, toIncarnation);
        return message;
    }

    private static RaftMessage DecodeBody(ref ProtoReader reader, int kind, ReadOnlyMemory<byte> body, ulong from, ulong to, ulong term)
    {
        switch (kind)
        {
            case 10: return new RaftMessage.Propose(ReadBody(body, 1, out _).ToArray()) { From = from, To = to, Term = term };
            case 11:
                var entries = ReadBody(body, 4, out var append);
                return new RaftMessage.Append(append.One, append.Two, Slice(entries), append.Three)
                {
                    From = from,
                    To = to,
                    Term = term,
                    PrevElection = append.Five,
                    LeaderDurable = append.Six,
                };
            case 18: return new RaftMessage.InstallSnapshot(ReadInstall(body)) { From = from, To = to, Term = term };
            case 23: return ReadHandshake(body, from, to, term);
        }

        ReadBody(body, 0, out var n);
        return kind switch
        {
            12 => new RaftMessage.AppendAccepted(n.One) { From = from, To = to, Term = term, CommitCanWait = n.Two != 0 },
            13 => new RaftMessage.AppendRejected(n.One, n.Two, n.Three) { From = from, To = to, Term = term },
            14 => new RaftMessage.VoteRequest(n.One != 0, n.Two, n.Three, n.Four != 0, n.Five, n.Six)
            {
                From = from,
                To = to,
                Term = term,
                CommitElection = n.Seven,
                LastElection = n.Eight,
            },
            15 => new RaftMessage.VoteReply(n.One != 0, n.Two != 0, n.Three, n.Four) { From = from, To = to, Term = term, CommitElection = n.Five },
            16 => new RaftMessage.Heartbeat(n.One, n.Two) { From = from, To = to, Term = term },
            17 => new RaftMessage.HeartbeatReply(n.One) { From = from, To = to, Term = term, WriteMicroseconds = n.Two, Stable = n.Three },
            19 => new RaftMessage.TransferLeader(n.One) { From = from, To = to, Term = term },
            20 => new RaftMessage.TimeoutNow { From = from, To = to, Term = term },
            21 => new RaftMessage.ReadIndex(n.One) { From = from, To = to, Term = term, SenderTerm = n.Two, SenderStable = n.Three },
            22 => new RaftMessage.ReadIndexReply(n.One, n.Two) { From = from, To = to, Term = term },
            _ => throw reader.Bad("unknown message kind"),
        };
    }

    private static int BodyField(RaftMessage message) => message switch
    {
        RaftMessage.Propose => 10,
        RaftMessage.Append => 11,
        RaftMessage.AppendAccepted => 12,
        RaftMessage.AppendRejected => 13,
        RaftMessage.VoteRequest => 14,
        RaftMessage.VoteReply => 15,
        RaftMessage.Heartbeat => 16,
        RaftMessage.HeartbeatReply => 17,
        RaftMessage.InstallSnapshot => 18,
        RaftMessage.TransferLeader => 19,
        RaftMessage.TimeoutNow => 20,
        RaftMessage.ReadIndex => 21,
        RaftMessage.ReadIndexReply => 22,
        RaftMessage.Handshake => 23,
        _ => throw new RaftBugException($"unknown message {message.GetType().Name}"),
    };

    private static int BodySize(RaftMessage message)
    {
        switch (message)
        {
            case RaftMessage.Propose m: return EntriesSize(1, Entries(m));
            case RaftMessage.Append m:
                return ProtoWriter.Size(1, m.PrevIndex) + ProtoWriter.Size(2, m.PrevTerm) + ProtoWriter.Size(3, m.Commit)
                    + EntriesSize(4, m.Entries.AsSpan()) + ProtoWriter.Size(5, m.PrevElection) + ProtoWriter.Size(6, m.LeaderDurable);
            case RaftMessage.Handshake m:
                return ProtoWriter.Size(1, m.AnswersIncarnation) + ProtoWriter.Size(2, m.LastIndex) + ProtoWriter.Size(3, m.LastTerm)
                    + ProtoWriter.Size(4, m.Commit) + ProtoWriter.Size(5, m.InDoubt ? 1UL : 0) + PackedSize(6, m.KnownIncarnations)
                    + ProtoWriter.Size(7, m.KnownMatch) + TermsSize(8, m.Terms) + ProtoWriter.Size(9, m.WantsAnswer ? 1UL : 0)
                    + PackedSize(10, m.Voters) + ProtoWriter.Size(11, m.Mark) + ProtoWriter.Size(12, m.Fence)
                    + ProtoWriter.Size(13, m.Number) + ProtoWriter.Size(14, m.AnswersNumber) + PackedSize(15, m.SavedFences)
                    + ProtoWriter.Size(16, m.NeededRevision) + ProtoWriter.Size(17, m.CanKeepHistory ? 1UL : 0);
            case RaftMessage.InstallSnapshot m: return ProtoWriter.NestedSize(1, Size(m.Meta));
            default:
                var n = FieldsOf(message);
                return ProtoWriter.Size(1, n.One) + ProtoWriter.Size(2, n.Two) + ProtoWriter.Size(3, n.Three)
                    + ProtoWriter.Size(4, n.Four) + ProtoWriter.Size(5, n.Five) + ProtoWriter.Size(6, n.Six)
                    + ProtoWriter.Size(7, n.Seven) + ProtoWriter.Size(8, n.Eight);
        }
    }

    /// <summary>Returns the numeric fields of messages that have no others.</summary>
    private static Fields FieldsOf(RaftMessage message) => message switch
    {
        RaftMessage.AppendAccepted m => new(m.Index, m.CommitCanWait ? 1UL : 0),
        RaftMessage.AppendRejected m => new(m.Index, m.HintIndex, m.HintTerm),
        RaftMessage.VoteRequest m =>
            new(m.Pre ? 1UL : 0, m.LastIndex, m.LastTerm, m.Transfer ? 1UL : 0, m.Commit, m.CommitTerm, m.CommitElection, m.LastElection),
        RaftMessage.VoteReply m => new(m.Pre ? 1UL : 0, m.Granted ? 1UL : 0, m.Commit, m.CommitTerm, m.CommitElection),
        RaftMessage.Heartbeat m => new(m.Commit, m.ReadPosition),
        RaftMessage.HeartbeatReply m => new(m.ReadPosition, m.WriteMicroseconds, m.Stable),
        RaftMessage.TransferLeader m => new(m.Target),
        RaftMessage.TimeoutNow => default,
        RaftMessage.ReadIndex m => new(m.Context, m.SenderTerm, m.SenderStable),
        RaftMessage.ReadIndexReply m => new(m.Index, m.Context),
        _ => throw new RaftBugException($"{message.GetType().Name} holds more than numbers"),
    };

    /// <summary>Number fields 1 to 7 of a message.</summary>
    private record struct Fields(ulong One, ulong Two = 0, ulong Three = 0, ulong Four = 0, ulong Five = 0, ulong Six = 0, ulong Seven = 0, ulong Eight = 0);

    private static ReadOnlySpan<Entry> Entries(RaftMessage.Propose message) => message.Entries switch
    {
        Entry[] array => array,
        List<Entry> list => CollectionsMarshal.AsSpan(list),
        var other => other.ToArray(),
    };

    private static List<Entry> ReadBody(
        ReadOnlyMemory<byte> body, int entriesField, out Fields numbers)
    {
        var reader = new ProtoReader(body);
        var entries = new List<Entry>();
        numbers = default;
        while (reader.NextField() is > 0 and var field)
        {
            if (field == entriesField)
            {
                entries.Add(ReadEntry(reader.Bytes()));
                continue;
            }

            switch (field)
            {
                case 1: numbers.One = reader.Number(); break;
                case 2: numbers.Two = reader.Number(); break;
                case 3: numbers.Three = reader.Number(); break;
                case 4: numbers.Four = reader.Number(); break;
                case 5: numbers.Five = reader.Number(); break;
                case 6: numbers.Six = reader.Number(); break;
                case 7: numbers.Seven = reader.Number(); break;
                case 8: numbers.Eight = reader.Number(); break;
                default: reader.Skip(); break;
            }
        }

        return entries;
    }

    private static RaftMessage.Handshake ReadHandshake(ReadOnlyMemory<byte> body, ulong from, ulong to, ulong term)
    {
        var reader = new ProtoReader(body);
        Fields n = default;
        var (inDoubt, wantsAnswer, incarnations, voters) = (false, false, new List<ulong>(), new List<ulong>());
        ulong fence = 0, number = 0, answersNumber = 0, neededRevision = 0;
        var canKeepHistory = false;
        List<ulong> savedFences = [];
        List<TermStart>? terms = null;
        while (reader.NextField() is > 0 and var field)
        {
            switch (field)
            {
                case 1: n.One = reader.Number(); break;
                case 2: n.Two = reader.Number(); break;
                case 3: n.Three = reader.Number(); break;
                case 4: n.Four = reader.Number(); break;
                case 5: inDoubt = reader.Flag(); break;
                case 6: reader.Numbers(incarnations); break;
                case 7: n.Seven = reader.Number(); break;
                case 8: (terms ??= []).Add(ReadTermStart(reader.Bytes())); break;
                case 9: wantsAnswer = reader.Flag(); break;
                case 10: reader.Numbers(voters); break;
                case 11: n.Eight = reader.Number(); break;
                case 12: fence = reader.Number(); break;
                case 13: number = reader.Number(); break;
                case 14: answersNumber = reader.Number(); break;
                case 15: reader.Numbers(savedFences); break;
                case 16: neededRevision = reader.Number(); break;
                case 17: canKeepHistory = reader.Flag(); break;
                default: reader.Skip(); break;
            }
        }

        return new RaftMessage.Handshake(n.One, n.Two, n.Three, n.Four, inDoubt, [.. incarnations], n.Seven, TermsOf(ref reader, terms))
        {
            From = from,
            To = to,
            Term = term,
            WantsAnswer = wantsAnswer,
            Voters = [.. voters],
            Mark = n.Eight,
            Fence = fence,
            SavedFences = [.. savedFences],
            Number = number,
            AnswersNumber = answersNumber,
            NeededRevision = neededRevision,
            CanKeepHistory = canKeepHistory,
        };
    }

    private static SnapshotMeta ReadInstall(ReadOnlyMemory<byte> body)
    {
        var reader = new ProtoReader(body);
        SnapshotMeta? meta = null;
        while (reader.NextField() is > 0 and var field)
        {
            if (field == 1)
            {
                meta = ReadMeta(reader.Bytes());
            }
            else
            {
                reader.Skip();
            }
        }

        return meta ?? throw reader.Bad("a snapshot message without metadata");
    }
}
