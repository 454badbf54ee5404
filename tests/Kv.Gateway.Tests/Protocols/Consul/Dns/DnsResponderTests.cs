using System.Buffers.Binary;
using System.Text;
using Kv.Actors.Model;
using Kv.Gateway.Consul.Dns;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Consul.Dns;

/// <summary>Tests malformed and unusual packets.</summary>
public sealed class DnsResponderTests
{
    private static readonly DnsResponder _responder = new(new FixedNames(), "consul", "dc1", isForwarding: false, TimeProvider.System);
    private readonly byte[] _answer = new byte[ushort.MaxValue];

    [Fact]
    public void A_packet_cut_anywhere_is_refused_or_ignored()
    {
        var whole = Query("_web._tcp.service.consul", 33, withEdns: true);
        Assert.Equal(0, Result(whole));
        for (var length = 0; length < whole.Length; length++)
        {
            Assert.Equal(length < 12 ? null : (int)DnsResult.FormatError, Result(whole[..length]));
        }
    }

    [Theory]
    [InlineData(new byte[] { 0xc0, 12 })]                      // a name that points to itself
    [InlineData(new byte[] { 1, (byte)'a', 0xc0, 12 })]
    [InlineData(new byte[] { 0x40, 0 })]
    public void A_name_with_a_pointer_is_none(byte[] name) => Assert.Equal((int)DnsResult.FormatError, Result([.. Query("", 1)[..12], .. name, 0, 1, 0, 1]));

    [Fact]
    public void An_answer_gets_none_and_an_unknown_request_is_told_so()
    {
        var query = Query("web.service.consul", 1);
        query[2] |= 0x80;
        Assert.Null(Result(query));
        query[2] = 0x28;
        Assert.Equal((int)DnsResult.NotImplemented, Result(query));
        var later = Query("web.service.consul", 1, withEdns: true);
        later[^5] = 1;                                         // EDNS 1
        Assert.Equal(0, Result(later));                        // its lower bits; the upper ones are in the OPT record
        Assert.Equal(1, _answer[_responder.Answer(later, _answer, isTcp: false) - 6]);
    }

    /// <summary>A packet contains only whole records, and each target comes with its address.</summary>
    [Theory]
    [InlineData(0, 5)]
    [InlineData(1232, 15)]
    [InlineData(4096, 60)]
    public void An_answer_fits_the_clients_packet_and_says_that_it_is_cut(int size, int least)
    {
        var query = Query("many.service.consul", 33, withEdns: size > 0);
        if (size > 0)
        {
            BinaryPrimitives.WriteUInt16BigEndian(query.AsSpan(query.Length - 8), (ushort)size);
        }

        var length = _responder.Answer(query, _answer, isTcp: false);
        var (answers, additional) = (BinaryPrimitives.ReadUInt16BigEndian(_answer.AsSpan(6)), BinaryPrimitives.ReadUInt16BigEndian(_answer.AsSpan(10)));
        Assert.InRange(length, 0, Math.Max(size, 512));
        Assert.InRange(answers, least, 499);
        Assert.Equal((answers + (size > 0 ? 1 : 0), 2), (additional, _answer[2] & 2));
    }

    /// <summary>Every query gets a response, and nothing else does. It has the query's id, respects the size limit, and its names are terminated.</summary>
    [Fact]
    public void Any_packet_is_answered_in_form()
    {
        const int HeaderBytes = 12, ResponseFlag = 0x80;
        var random = new Prng(30);
        string[] names =
        [
            "web.service.consul", "many.service.consul", "n1.node.consul", "consul", "0a000001.addr.consul",
            "x.consul", "_a._b.service.consul", "named.service.consul", "chain.service.consul", "loop.service.consul", "9.0.0.10.in-addr.arpa",
        ];
        for (var run = 0; run < (TestLength.IsLong ? 2_000_000 : 50_000); run++)
        {
            var packet = Query(names[random.NextInt(names.Length)], (ushort)(random.NextBool(0.5) ? 33 : random.NextInt(300)), random.NextBool(0.5));
            for (var changes = random.NextInt(4); changes > 0; changes--)
            {
                packet[random.NextInt(packet.Length)] = (byte)random.NextULong();
            }

            packet = packet[..(packet.Length - (random.NextBool(0.2) ? random.NextInt(packet.Length) : 0))];
            var isTcp = random.NextBool(0.3);
            var length = _responder.Answer(packet, _answer, isTcp);
            var isQuery = packet.Length >= HeaderBytes && (packet[2] & ResponseFlag) == 0;
            Assert.True(isQuery == (length > 0), $"{length} bytes in response to {Convert.ToHexString(packet)}");
            if (!isQuery)
            {
                continue;
            }

            Assert.Equal(packet[..2], _answer[..2]);
            Assert.InRange(length, HeaderBytes, isTcp ? ushort.MaxValue : 65_000);
            Assert.Equal(length, DnsWalk.End(_answer.AsSpan(0, length)));
        }
    }

    /// <summary>The forwarder's response is untrusted. Whatever it has, the completed response is well-formed and within its limit.</summary>
    [Fact]
    public void Any_response_of_a_forwarder_completes_an_alias_in_form()
    {
        var (random, completed) = (new Prng(31), 0);
        var upstream = _answer[.._responder.Answer(Query("many.service.consul", 1), _answer, isTcp: false)];
        for (var run = 0; run < (TestLength.IsLong ? 500_000 : 10_000); run++)
        {
            var length = _responder.Answer(Query("named.service.consul", 1, random.NextBool(0.5)), _answer, isTcp: false, out var external);
            var damaged = upstream[..(random.NextBool(0.3) ? random.NextInt(upstream.Length) + 1 : upstream.Length)];
            for (var changes = random.NextInt(5); changes > 0; changes--)
            {
                damaged[random.NextInt(Math.Min(damaged.Length, 80))] = (byte)random.NextULong();
            }

            var whole = new ExternalAlias(_answer[..length], external).Complete(damaged, DnsType.A, 512);
            Assert.InRange(whole.Length, length, 512);
            Assert.Equal(whole.Length, DnsWalk.End(whole));
            completed += whole.Length > length ? 1 : 0;
        }

        Assert.True(completed > 1000, $"{completed} responses got addresses");
    }

    private int? Result(byte[] packet) => _responder.Answer(packet, _answer, isTcp: false) is > 0 ? _answer[3] & 15 : null;

    private static byte[] Query(string name, ushort type, bool withEdns = false)
    {
        byte[] head = [0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, (byte)(withEdns ? 1 : 0)];
        var labels = name.Split('.', StringSplitOptions.RemoveEmptyEntries)
            .SelectMany(static label => Encoding.ASCII.GetBytes(label).Prepend((byte)label.Length));
        return [.. head, .. labels, 0, (byte)(type >> 8), (byte)type, 0, 1, .. withEdns ? (byte[])[0, 0, 41, 0x10, 0, 0, 0, 0, 0, 0, 0] : []];
    }

    /// <summary>Reads a response, starting at its header.</summary>
    private static class DnsWalk
    {
        /// <summary>Finds the end of the response from its record counts.</summary>
        public static int End(ReadOnlySpan<byte> answer)
        {
            var at = 12;
            for (var questions = Number(answer, 4); questions > 0; questions--)
            {
                at = Skip(answer, at) + 4;
            }

            for (var records = Number(answer, 6) + Number(answer, 8) + Number(answer, 10); records > 0; records--)
            {
                at = Skip(answer, at);
                at += 10 + Number(answer, at + 8);
            }

            return at;
        }

        private static int Skip(ReadOnlySpan<byte> answer, int at)
        {
            while (answer[at] is > 0 and < 64)
            {
                at += 1 + answer[at];
            }

            if (answer[at] == 0)
            {
                return at + 1;
            }

            var target = Number(answer, at) & 0x3fff;
            Assert.True(target < at, $"a pointer at {at} to {target}");
            Skip(answer, target);
            return at + 2;
        }

        private static int Number(ReadOnlySpan<byte> answer, int at) => BinaryPrimitives.ReadUInt16BigEndian(answer[at..]);
    }
}
