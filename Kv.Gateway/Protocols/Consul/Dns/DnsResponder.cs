using Kv.Actors.Model;

namespace Kv.Gateway.Consul.Dns;

/// <summary>Builds the responses to DNS queries for services and nodes. It performs no I/O.</summary>
/// <remarks><see cref="ZoneNames"/> lists the names.</remarks>
/// <param name="names">Resolves services and nodes.</param>
/// <param name="zone">The zone, such as <c>consul</c>.</param>
/// <param name="datacenter">The only datacenter that names may have.</param>
/// <param name="isForwarding">Whether other names are forwarded.</param>
/// <param name="clock">For the zone's serial number.</param>
internal sealed class DnsResponder(IDnsNames names, string zone, string datacenter, bool isForwarding, TimeProvider clock)
{
    /// <summary>The result for a query that must be forwarded.</summary>
    public const int Forward = -1;

    /// <summary>The limit of CNAME records in a chain, which ends loops.</summary>
    private const int MaxAliases = 4;

    /// <summary>The class IN, which is the only one that is served.</summary>
    private const ushort InternetClass = 1;

    /// <summary>The two fields that follow the name in a question.</summary>
    private const int TypeAndClassBytes = 4;

    private const int MaxNameServers = 3;

    private const int IPv4Bytes = 4;

    private readonly ZoneNames _names = new(names, zone, datacenter);
    private readonly byte[] _zone = DnsWriter.Encode(zone) ?? throw new InvalidDataException($"\"{zone}\" is no DNS name");
    private long _asked = clock.GetTimestamp();

    /// <summary>Answers a packet.</summary>
    /// <param name="packet">What the client sent.</param>
    /// <param name="answer">Where the answer is written; 64 KiB are always enough.</param>
    /// <param name="isTcp">Whether the answer may have 64 KiB.</param>
    /// <returns>Bytes of the answer; 0 for none; or <see cref="Forward"/>.</returns>
    public int Answer(ReadOnlySpan<byte> packet, Span<byte> answer, bool isTcp) => Answer(packet, answer, isTcp, out _);

    /// <summary>Answers a packet, and returns the offset of a name outside the zone whose addresses the answer lacks, or 0.</summary>
    public int Answer(ReadOnlySpan<byte> packet, Span<byte> answer, bool isTcp, out int external)
    {
        external = 0;
        if (!DnsQuery.IsQuery(packet))
        {
            return 0;
        }

        var error = DnsQuery.Read(packet, out var query);
        var writer = new DnsWriter(answer, packet, query, query.MaxResponseBytes(isTcp));
        if (error != DnsResult.Success)
        {
            return writer.Finish(error, isAuthoritative: false, isForwarding);
        }

        var name = query.Name.ToLowerInvariant();
        var isReverseLookup = query is { Class: InternetClass, Type: DnsType.Ptr };
        if (isReverseLookup && FindNameOfAddress(name) is { } found)
        {
            writer.Name(DnsSection.Answer, DnsType.Ptr, DnsWriter.Question, found);
            return writer.Finish(DnsResult.Success, isAuthoritative: true, isForwarding);
        }

        if (query.Class != InternetClass || !_names.Contains(name))
        {
            return isForwarding ? Forward : writer.Finish(DnsResult.Refused, isAuthoritative: false, canRecurse: false);
        }

        if (!names.IsReadable)
        {
            return writer.Finish(DnsResult.Refused, isAuthoritative: false, isForwarding);
        }

        if (query.Type is DnsType.Soa or DnsType.Ns)
        {
            var nameEnd = query.End - TypeAndClassBytes;
            var zoneOffset = nameEnd - _zone.Length;           // the queried name ends with the zone's name
            WriteZone(ref writer, query.Type, zoneOffset);
            return writer.Finish(DnsResult.Success, isAuthoritative: true, isForwarding);
        }

        var (instances, node) = _names.Find(name);
        if (query.Type == DnsType.Srv)
        {
            WriteSrv(ref writer, instances, Shuffled(instances.Count));
        }
        else
        {
            external = WriteAddresses(ref writer, query.Type, instances, node);
        }

        if (query.Type is DnsType.Txt or DnsType.Any && node?.Texts is { } texts)
        {
            foreach (var text in texts)
            {
                writer.Text(DnsSection.Answer, DnsWriter.Question, text);
            }
        }

        if (writer.Answers == 0 && !writer.IsTruncated)
        {
            writer.Soa(DnsSection.Authority, _zone, Serial);
        }

        var exists = instances.Count > 0 || node is not null;
        return writer.Finish(exists ? DnsResult.Success : DnsResult.NoSuchName, isAuthoritative: true, isForwarding);
    }

    /// <summary>Writes a failure response to a packet.</summary>
    public static int Fail(ReadOnlySpan<byte> packet, Span<byte> answer)
    {
        DnsQuery.Read(packet, out var query);
        return new DnsWriter(answer, packet, query, ushort.MaxValue).Finish(DnsResult.ServerFailure, isAuthoritative: false, canRecurse: false);
    }

    private uint Serial => (uint)clock.GetUtcNow().ToUnixTimeSeconds();

    /// <summary>Resolves a name such as <c>1.0.0.10.in-addr.arpa</c>; null if its address is not known.</summary>
    private byte[]? FindNameOfAddress(string reverseName)
    {
        if (ZoneNames.ReverseAddress(reverseName) is not { } address || !names.IsReadable)
        {
            return null;
        }

        return names.NameAt(address);
    }

    /// <summary>Writes the addresses of instances or of a node. If there is only a host name, it writes a CNAME and follows it within the zone.</summary>
    /// <returns>The offset of a name outside the zone whose addresses were asked for; 0 for none.</returns>
    private int WriteAddresses(ref DnsWriter writer, DnsType type, IReadOnlyList<DnsInstance> instances, DnsNode? node)
    {
        if (type is not (DnsType.A or DnsType.Aaaa or DnsType.Any or DnsType.Cname))
        {
            return 0;
        }

        var owner = DnsWriter.Question;
        for (var aliases = 0; ; aliases++)
        {
            var (addresses, host) = Select(type, instances, node);
            foreach (var address in addresses)
            {
                if (!writer.Address(DnsSection.Answer, owner, address))
                {
                    break;
                }
            }

            if (addresses.Count > 0 || host is null || aliases == MaxAliases)
            {
                return 0;
            }

            owner = writer.Name(DnsSection.Answer, DnsType.Cname, owner, host);
            var name = ZoneNames.Decode(host);
            if (owner == 0 || type == DnsType.Cname || !_names.Contains(name))
            {
                return type is DnsType.A or DnsType.Aaaa ? owner : 0;
            }

            (instances, node) = _names.Find(name);
        }
    }

    /// <summary>Returns the distinct addresses of a type in random order, and one host name, because a name has one alias at most.</summary>
    private (List<byte[]> Addresses, byte[]? Host) Select(DnsType type, IReadOnlyList<DnsInstance> instances, DnsNode? node)
    {
        var addresses = new List<byte[]>(instances.Count);
        var host = node?.HostName;
        var seen = new HashSet<ReadOnlyMemory<byte>>(instances.Count, ByteComparer.Instance);
        Add(node?.Address, node?.SecondAddress);
        foreach (var at in Shuffled(instances.Count))
        {
            Add(instances[at].Address, instances[at].SecondAddress);
            host ??= instances[at].HostName;
        }

        return (addresses, host);

        void Add(byte[]? first, byte[]? second)
        {
            var address = first is not null && IsWanted(type, first) ? first : second;
            if (address is not null && IsWanted(type, address) && seen.Add(address))
            {
                addresses.Add(address);
            }
        }
    }

    /// <summary>Returns an address of a host name in the zone, for the additional section; null if there is none.</summary>
    private byte[]? FindAddress(byte[]? host)
    {
        for (var aliases = 0; aliases < MaxAliases && host is not null; aliases++)
        {
            var name = ZoneNames.Decode(host);
            if (!_names.Contains(name))
            {
                return null;
            }

            var (instances, node) = _names.Find(name);
            var address = node?.Address ?? instances.FirstOrDefault(static instance => instance.Address is not null)?.Address;
            if (address is not null)
            {
                return address;
            }

            host = node?.HostName ?? (instances.Count > 0 ? instances[0].HostName : null);
        }

        return null;
    }

    private void WriteSrv(ref DnsWriter writer, IReadOnlyList<DnsInstance> instances, int[] order)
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

            var address = instance.Address ?? FindAddress(instance.HostName);
            var target = writer.Srv(instance.Port, instance.Weight, instance.Target, address);
            if (target == 0)
            {
                break;
            }

            if (address is not null)
            {
                targets.Add((target, address));
            }
        }

        foreach (var (at, address) in targets)
        {
            writer.Address(DnsSection.Additional, at, address);
        }
    }

    /// <summary>Writes up to <see cref="MaxNameServers"/> name servers of the zone, and the SOA record for a SOA query.</summary>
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
        foreach (var at in Shuffled(servers.Count).Take(MaxNameServers))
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

    private static bool IsWanted(DnsType type, byte[] address) => type == DnsType.Any || type == (address.Length == IPv4Bytes ? DnsType.A : DnsType.Aaaa);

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
