using System.Buffers.Binary;

namespace Kv.Gateway.Consul.Dns;

/// <summary>Completes a response whose last CNAME leads out of the zone, with the addresses that a forwarder returns. It performs no I/O.</summary>
/// <remarks>Stub resolvers and dnsmasq do not follow a CNAME themselves. The addresses are attached directly to the CNAME's target.</remarks>
/// <param name="response">The response, which has only answers and possibly an OPT record.</param>
/// <param name="target">The offset of the last CNAME's target, which is not compressed.</param>
internal sealed class ExternalAlias(byte[] response, int target)
{
    private const int OptBytes = 11;

    private int End => target + response.AsSpan(target).IndexOf((byte)0) + 1;

    /// <summary>Returns the query for the forwarder, which has the type of the client's query.</summary>
    /// <param name="id">Must be unpredictable, because it protects against forged responses.</param>
    /// <param name="type">A or AAAA.</param>
    public byte[] CreateQuery(ushort id, DnsType type) =>
        [(byte)(id >> 8), (byte)id, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, .. response.AsSpan(target..End), 0, (byte)type, 0, 1];

    /// <summary>Returns the response with the addresses from the forwarder's response, as far as that is well-formed and they fit.</summary>
    /// <param name="upstream">The forwarder's response.</param>
    /// <param name="type">A or AAAA.</param>
    /// <param name="limit">The size limit in bytes.</param>
    public byte[] Complete(ReadOnlySpan<byte> upstream, DnsType type, int limit)
    {
        var opt = Number(response, 10) > 0 ? OptBytes : 0;
        var (records, count, at) = (new List<byte>(), Number(response, 6), DnsQuery.HeaderBytes);
        if (upstream.Length < at || (upstream[3] & 15) != 0 || Number(upstream, 4) != 1 || !DnsQuery.TrySkipName(upstream, ref at))
        {
            return response;
        }

        at += 4;
        var (size, isTruncated) = (type == DnsType.A ? 4 : 16, (upstream[2] & 2) != 0);
        for (var left = Number(upstream, 6); left > 0 && DnsQuery.TrySkipName(upstream, ref at) && at + 10 + size <= upstream.Length; left--)
        {
            if (Number(upstream, at) == (int)type && Number(upstream, at + 8) == size)
            {
                if (response.Length + records.Count + 12 + size > limit)
                {
                    isTruncated = true;
                    break;
                }

                // The TTL is 0, as for all records of the zone.
                records.AddRange([(byte)(0xc0 | (target >> 8)), (byte)target, 0, (byte)type, 0, 1, 0, 0, 0, 0, 0, (byte)size]);
                records.AddRange(upstream.Slice(at + 10, size));
                count++;
            }

            at += 10 + Number(upstream, at + 8);
        }

        byte[] whole = [.. response.AsSpan(..^opt), .. records, .. response.AsSpan(^opt..)];
        BinaryPrimitives.WriteUInt16BigEndian(whole.AsSpan(6), (ushort)count);
        whole[2] |= (byte)(isTruncated ? 2 : 0);
        return whole;
    }

    private static int Number(ReadOnlySpan<byte> packet, int at) => BinaryPrimitives.ReadUInt16BigEndian(packet[at..]);
}
