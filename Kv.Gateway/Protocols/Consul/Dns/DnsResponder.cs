using Kv.Actors.Model;

namespace Kv.Gateway.Consul.Dns;

/// <summary>Builds the responses to DNS queries for services and nodes. It performs no I/O.</summary>
/// <remarks><code>
///  [TAG.]NAME.service[.DC].consul     the instances that are passing or warning
///  _NAME._TAG.service[.DC].consul     the same; _tcp stands for any tag (RFC 2782)
///  NODE.node[.DC].consul              a node
///  0a000005.addr[.DC].consul          10.0.0.5: the name of an address, for SRV records
/// </code></remarks>
/// <param name="names">Resolves services and nodes.</param>
/// <param name="zone">The zone, such as <c>consul</c>.</param>
/// <param name="datacenter">The only datacenter that names may have.</param>
/// <param name="isForwarding">Whether other names are forwarded.</param>
/// <param name="clock">For the zone's serial number.</param>
internal sealed class DnsResponder(IDnsNames names, string zone, string datacenter, bool isForwarding, TimeProvider clock)
{
    /// <summary>The result for a query that must be forwarded.</summary>
    public const int Forward = -1;

    /// <summary>The size limit of a UDP response, unless the client advertises another.</summary>
    private const int UsualUdpBytes = 512, LargestUdpBytes = 65_000;

    private readonly byte[] _zone = DnsWriter.Encode(zone) ?? throw new InvalidDataException($"\"{zone}\" is no DNS name");
    private long _asked = clock.GetTimestamp();

    /// <summary>Answers a packet.</summary>
    /// <param name="packet">What the client sent.</param>
    /// <param name="answer">Where the answer is written; 64 KiB are always enough.</param>
    /// <param name="isTcp">Whether the answer may have 64 KiB.</param>
    /// <returns>Bytes of the answer; 0 for none; or <see cref="Forward"/>.</returns>
    public int Answer(ReadOnlySpan<byte> packet, Span<byte> answer, bool isTcp)
    {
        if (!DnsQuery.IsQuery(packet))
        {
            return 0;
        }

        var error = DnsQuery.Read(packet, out var query);
        var limit = isTcp ? ushort.MaxValue : Math.Clamp(query.UdpBytes ?? 0, UsualUdpBytes, LargestUdpBytes);
        var writer = new DnsWriter(answer, packet, query, limit);
        if (error != DnsResult.Success)
        {
            return writer.Finish(error, isAuthoritative: false, isForwarding);
        }

        var name = query.Name.ToLowerInvariant();
        if (query.Class != 1 || !(name == zone || (name.EndsWith(zone, StringComparison.Ordinal) && name[^(zone.Length + 1)] == '.')))
        {
            return isForwarding ? Forward : writer.Finish(DnsResult.Refused, isAuthoritative: false, canRecurse: false);
        }

        if (!names.IsReadable)
        {
            return writer.Finish(DnsResult.Refused, isAuthoritative: false, isForwarding);
        }

        var result = DnsResult.Success;
        if (query.Type is DnsType.Soa or DnsType.Ns)
        {
            WriteZone(ref writer, query.Type, query.End - 4 - _zone.Length);        // the zone's name ends the question's
        }
        else
        {
            result = Write(ref writer, query.Type, name == zone ? [] : name[..^(zone.Length + 1)].Split('.'));
            if (writer.Answers == 0 && !writer.IsTruncated)
            {
                writer.Soa(DnsSection.Authority, _zone, Serial);
            }
        }

        return writer.Finish(result, isAuthoritative: true, isForwarding);
    }

    /// <summary>Writes a failure response to a packet.</summary>
    public static int Fail(ReadOnlySpan<byte> packet, Span<byte> answer)
    {
        DnsQuery.Read(packet, out var query);
        return new DnsWriter(answer, packet, query, ushort.MaxValue).Finish(DnsResult.ServerFailure, isAuthoritative: false, canRecurse: false);
    }

    private uint Serial => (uint)clock.GetUtcNow().ToUnixTimeSeconds();

    private DnsResult Write(ref DnsWriter writer, DnsType type, string[] labels)
    {
        var kind = Array.FindLastIndex(labels, static label => label is "service" or "node" or "addr");
        if (kind < 1 || labels.Length - kind > 2 || (labels.Length - kind == 2 && labels[^1] != datacenter))
        {
            return DnsResult.NoSuchName;
        }

        var parts = labels.AsSpan(0, kind);
        return labels[kind] switch
        {
            "service" => WriteService(ref writer, type, parts),
            "node" => names.Node(string.Join('.', parts!)) is { } node ? WriteNode(ref writer, type, node) : DnsResult.NoSuchName,
            _ => WriteAddress(ref writer, type, parts),
        };
    }

    private DnsResult WriteService(ref DnsWriter writer, DnsType type, ReadOnlySpan<string> parts)
    {
        var (service, tag) = parts is [['_', .. var name], ['_', .. var protocol]]
            ? (name, protocol == "tcp" ? "" : protocol)
            : (parts[^1], string.Join('.', parts[..^1]!));
        var instances = names.Service(service);
        if (tag.Length > 0)
        {
            instances = [.. instances.Where(instance => instance.Tags.Contains(tag, StringComparer.OrdinalIgnoreCase))];
        }

        if (instances.Count == 0)
        {
            return DnsResult.NoSuchName;
        }

        var order = Shuffled(instances.Count);
        if (type == DnsType.Srv)
        {
            WriteSrv(ref writer, instances, order);
            return DnsResult.Success;
        }

        var written = new HashSet<ReadOnlyMemory<byte>>(order.Length, ByteComparer.Instance);
        foreach (var at in order)
        {
            if (instances[at].Address is { } address && IsWanted(type, address) && written.Add(address)
                && !writer.Address(DnsSection.Answer, DnsWriter.Question, address))
            {
                return DnsResult.Success;
            }
        }

        if (writer.Answers == 0 && type is DnsType.A or DnsType.Aaaa or DnsType.Any or DnsType.Cname
            && Array.Find(order, at => instances[at].HostName is not null) is var named
            && instances[named].HostName is { } host)
        {
            writer.Name(DnsSection.Answer, DnsType.Cname, DnsWriter.Question, host);       // a name has one alias at most
        }

        return DnsResult.Success;
    }

    private static void WriteSrv(ref DnsWriter writer, IReadOnlyList<DnsInstance> instances, int[] order)
    {
        var targets = new List<(int At, byte[] Address)>(order.Length);
        var written = new HashSet<DnsInstance>(order.Length, SameEndpoint.Instance);
        foreach (var at in order)
        {
            var instance = instances[at];
            if (!written.Add(instance))
            {
                continue;
            }

            var target = writer.Srv(instance.Port, instance.Weight, instance.Target, instance.Address);
            if (target == 0)
            {
                break;
            }

            if (instance.Address is { } address)
            {
                targets.Add((target, address));
            }
        }

        foreach (var (at, address) in targets)
        {
            writer.Address(DnsSection.Additional, at, address);
        }
    }

    private static DnsResult WriteNode(ref DnsWriter writer, DnsType type, DnsNode node)
    {
        if (node.Address is { } address && IsWanted(type, address))
        {
            writer.Address(DnsSection.Answer, DnsWriter.Question, address);
        }
        else if (node.HostName is { } host && type is DnsType.A or DnsType.Aaaa or DnsType.Any or DnsType.Cname)
        {
            writer.Name(DnsSection.Answer, DnsType.Cname, DnsWriter.Question, host);
        }

        if (type is DnsType.Txt or DnsType.Any)
        {
            foreach (var text in node.Texts)
            {
                writer.Text(DnsSection.Answer, DnsWriter.Question, text);
            }
        }

        return DnsResult.Success;
    }

    private static DnsResult WriteAddress(ref DnsWriter writer, DnsType type, ReadOnlySpan<string> parts)
    {
        if (parts is not [{ Length: 8 or 32 } hex] || !hex.All(char.IsAsciiHexDigit))
        {
            return DnsResult.NoSuchName;
        }

        var address = Convert.FromHexString(hex);
        if (IsWanted(type, address))
        {
            writer.Address(DnsSection.Answer, DnsWriter.Question, address);
        }

        return DnsResult.Success;
    }

    /// <summary>Writes up to three name servers of the zone, and the SOA record for a SOA query.</summary>
    /// <param name="writer">The response.</param>
    /// <param name="type">SOA or NS.</param>
    /// <param name="owner">The offset of the zone's name in the response.</param>
    private void WriteZone(ref DnsWriter writer, DnsType type, int owner)
    {
        if (type == DnsType.Soa)
        {
            writer.Soa(DnsSection.Answer, _zone, Serial);
        }

        var servers = names.Servers();
        var written = new List<(int At, byte[] Address)>();
        foreach (var at in Shuffled(servers.Count).Take(3))
        {
            var name = writer.Name(type == DnsType.Soa ? DnsSection.Authority : DnsSection.Answer, DnsType.Ns, owner, servers[at].Name);
            if (name > 0 && servers[at].Address is { } address)
            {
                written.Add((name, address));
            }
        }

        foreach (var (at, address) in written)
        {
            writer.Address(DnsSection.Additional, at, address);
        }
    }

    private static bool IsWanted(DnsType type, byte[] address) => type == DnsType.Any || type == (address.Length == 4 ? DnsType.A : DnsType.Aaaa);

    /// <summary>Returns the numbers below a count in random order, so that clients spread over the instances.</summary>
    private int[] Shuffled(int count)
    {
        var random = new Prng((ulong)Interlocked.Increment(ref _asked));
        var order = new int[count];
        for (var i = 0; i < count; i++)
        {
            var other = random.NextInt(i + 1);
            order[i] = order[other];
            order[other] = i;
        }

        return order;
    }

    /// <summary>Compares instances by host and port, so that an instance that is registered twice gets one record.</summary>
    private sealed class SameEndpoint : IEqualityComparer<DnsInstance>
    {
        public static readonly SameEndpoint Instance = new();

        public bool Equals(DnsInstance? one, DnsInstance? other) => one!.Port == other!.Port && one.Target.AsSpan().SequenceEqual(other.Target);

        public int GetHashCode(DnsInstance instance) => ByteComparer.Instance.GetHashCode(instance.Target) ^ instance.Port;
    }

    /// <summary>Compares addresses by their bytes.</summary>
    private sealed class ByteComparer : IEqualityComparer<ReadOnlyMemory<byte>>
    {
        public static readonly ByteComparer Instance = new();

        public bool Equals(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) => one.Span.SequenceEqual(other.Span);

        public int GetHashCode(ReadOnlyMemory<byte> bytes)
        {
            var hash = default(HashCode);
            hash.AddBytes(bytes.Span);
            return hash.ToHashCode();
        }
    }
}
