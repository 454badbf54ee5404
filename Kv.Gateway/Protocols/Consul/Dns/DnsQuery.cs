using System.Buffers.Binary;
using System.Text;

namespace Kv.Gateway.Consul.Dns;

/// <summary>A query as a client sends it (RFC 1035 §4, RFC 6891).</summary>
/// <remarks><code>
///  offset  size  field
///       0     2  id
///       2     2  flags      QR 8000, opcode 7800, RD 0100
///       4     8  counts     questions, answers, authorities, additional records
///      12     n  question   name, type, class
///       …     m  records    only OPT matters: its class is the largest UDP response that the client accepts
/// </code></remarks>
/// <param name="Id">Is copied to the response.</param>
/// <param name="Name">The queried name, without a trailing dot.</param>
/// <param name="Type">The queried record type.</param>
/// <param name="Class">1 for the Internet.</param>
/// <param name="End">The offset after the question.</param>
/// <param name="IsRecursive">Whether the client asks for recursion.</param>
/// <param name="UdpBytes">The largest UDP response that the client accepts; null without EDNS.</param>
internal readonly record struct DnsQuery(ushort Id, string Name, DnsType Type, ushort Class, int End, bool IsRecursive, int? UdpBytes)
{
    public const int HeaderBytes = 12;

    /// <summary>The maximum length of an encoded name in bytes.</summary>
    private const int MaxNameBytes = 255;

    /// <summary>Returns the size limit of the response. Over UDP it is 512 bytes, unless the client advertises more.</summary>
    public int MaxResponseBytes(bool isTcp) => isTcp ? ushort.MaxValue : Math.Clamp(UdpBytes ?? 0, 512, 65_000);

    /// <summary>Whether a packet has a header and is not a response. Answering responses could make two servers loop forever.</summary>
    public static bool IsQuery(ReadOnlySpan<byte> packet) => packet.Length >= HeaderBytes && (packet[2] & 0x80) == 0;

    /// <summary>Parses a packet for which <see cref="IsQuery"/> is true.</summary>
    /// <returns>Success, or the error to respond with. After an error the query is partial, and <see cref="End"/> is 0 if it has no question.</returns>
    public static DnsResult Read(ReadOnlySpan<byte> packet, out DnsQuery query)
    {
        query = new DnsQuery(BinaryPrimitives.ReadUInt16BigEndian(packet), "", default, 0, 0, (packet[2] & 1) != 0, null);
        if ((packet[2] & 0x78) != 0)
        {
            return DnsResult.NotImplemented;
        }

        var at = HeaderBytes;
        if (Count(packet, 4) != 1 || !TryReadName(packet, ref at, out var name) || at + 4 > packet.Length)
        {
            return DnsResult.FormatError;
        }

        query = query with { Name = name, Type = (DnsType)Count(packet, at), Class = Count(packet, at + 2), End = at + 4 };
        at += 4;
        for (var records = Count(packet, 6) + Count(packet, 8) + Count(packet, 10); records > 0; records--)
        {
            if (!TrySkipName(packet, ref at) || at + 10 > packet.Length)
            {
                return DnsResult.FormatError;
            }

            if ((DnsType)Count(packet, at) == DnsType.Opt)
            {
                query = query with { UdpBytes = Count(packet, at + 2) };
                if (packet[at + 5] != 0)
                {
                    return DnsResult.BadVersion;
                }
            }

            at += 10 + Count(packet, at + 8);
            if (at > packet.Length)
            {
                return DnsResult.FormatError;
            }
        }

        return DnsResult.Success;
    }

    private static ushort Count(ReadOnlySpan<byte> packet, int at) => BinaryPrimitives.ReadUInt16BigEndian(packet[at..]);

    /// <summary>Reads the question's name. It is the first name in the packet, so a compression pointer is an error.</summary>
    private static bool TryReadName(ReadOnlySpan<byte> packet, ref int at, out string name)
    {
        name = "";
        var start = at;
        Span<byte> text = stackalloc byte[MaxNameBytes];
        while (at < packet.Length && packet[at] is var length and < 64 && at - start + length < MaxNameBytes)
        {
            if (length == 0)
            {
                name = Encoding.UTF8.GetString(text[..Math.Max(0, at - start - 1)]);
                at++;
                return true;
            }

            if (at + 1 + length > packet.Length)
            {
                return false;
            }

            packet.Slice(at + 1, length).CopyTo(text[(at - start)..]);
            text[at - start + length] = (byte)'.';
            at += 1 + length;
        }

        return false;
    }

    /// <summary>Skips the name of a record, which ends with its first pointer.</summary>
    public static bool TrySkipName(ReadOnlySpan<byte> packet, ref int at)
    {
        while (at < packet.Length)
        {
            var length = packet[at];
            if (length >= 0xc0)
            {
                at += 2;
                return at <= packet.Length;
            }

            at += 1 + length;
            if (length is 0 or >= 64)
            {
                return length == 0;
            }
        }

        return false;
    }
}
