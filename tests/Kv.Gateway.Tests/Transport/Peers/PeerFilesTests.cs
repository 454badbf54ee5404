using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Kv.Actors.Model;
using Kv.Gateway.Peers;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Peers;

/// <summary>Tests the stored formats of a member's key and of the keys of its peers.</summary>
public sealed class PeerFilesTests
{
    private const string DataDir = "/data";

    private const string Version1 =
        """{"Version":1,"Self":9,"Lineage":4711,"Index":12,"Members":[{"id":9,"peerURLs":["http://a:2380"],"name":"a","key":"q83v"}],"Removed":[7]}""";

    private readonly SimDisk _disk = new(1);

    public PeerFilesTests() => _disk.CreateDirectory($"{DataDir}/member");

    [Fact]
    public void Version_1_of_the_peers_is_read_and_written_unchanged()
    {
        Write(DataLayout.Peers, Version1);

        var view = new PeerViews(_disk, DataDir, isProtectedBySettings: false).Of(member: null);
        SavedPeers.Read(_disk, DataDir)!.Write(_disk, DataDir);

        Assert.True(view.IsProtected);
        Assert.Equal("q83v", view.Members.Find(new NodeId(9))?.Key);
        Assert.True(view.Members.WasRemoved(new NodeId(7)));
        Assert.Equal(Version1, Encoding.UTF8.GetString(SmallFile.Read(_disk, DataLayout.PathOf(DataDir, DataLayout.Peers))));
    }

    [Fact]
    public void A_truncated_or_newer_file_of_peers_keeps_the_port_protected()
    {
        var truncated = Enumerable.Range(0, Version1.Length).Select(static length => Version1[..length]);
        foreach (var text in truncated.Append("{}").Append(Version1.Replace("\"Version\":1", "\"Version\":2", StringComparison.Ordinal)))
        {
            Write(DataLayout.Peers, text);

            Assert.True(new PeerViews(_disk, DataDir, isProtectedBySettings: false).IsSuspected, text);
        }
    }

    [Fact]
    public void The_key_is_PKCS8_in_PEM()
    {
        using var pair = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        Write(DataLayout.Key, pair.ExportPkcs8PrivateKeyPem());

        using var key = PeerKey.Open(_disk, DataDir);

        Assert.Equal(Base64Url.EncodeToString(pair.ExportSubjectPublicKeyInfo()), key.Public);
    }

    [Fact]
    public void A_damaged_key_is_replaced_once()
    {
        Write(DataLayout.Key, "damaged");

        using var first = PeerKey.Open(_disk, DataDir);
        using var second = PeerKey.Open(_disk, DataDir);

        Assert.Equal(first.Fingerprint, second.Fingerprint);
    }

    private void Write(string name, string text) => SmallFile.Write(_disk, DataLayout.PathOf(DataDir, name), Encoding.UTF8.GetBytes(text));
}
