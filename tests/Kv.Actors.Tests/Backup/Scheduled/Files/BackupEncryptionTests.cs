using System.Text;
using Kv.Actors.Backups;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Xunit;
using static Kv.Actors.Tests.Backups.BackupBench;

namespace Kv.Actors.Tests.Backups;

/// <summary>Tests a directory with plain backups and those of several keys.</summary>
public sealed class BackupEncryptionTests
{
    private const string Folder = BackupBench.Directory, KeyFile = "/keys/first", OtherKeyFile = "/keys/other";

    private static readonly string _key = new('1', 64), _otherKey = new('2', 64);

    private readonly BackupBench _bench = new();
    private readonly Member _member;

    public BackupEncryptionTests()
    {
        _bench.Disk.CreateDirectory("/keys");
        SetKeys(KeyFile, _key);
        SetKeys(OtherKeyFile, _otherKey);
        _member = _bench.Start(Bootstrapped(1) with { Token = "first" }, keep: 3);
    }

    [Fact]
    public void No_file_in_the_directory_has_plain_data_at_any_time()
    {
        UseKeyFile(_member, KeyFile);
        var seen = new HashSet<string>();
        _member.OnRead = () => Assert.All(_bench.Names, name =>
        {
            seen.Add(Path.GetExtension(name));
            Assert.DoesNotContain(Url, Encoding.Latin1.GetString(_bench.Disk.ReadAll($"{Folder}/{name}")), StringComparison.Ordinal);
        });

        var last = _member.Days(2);

        Assert.Superset(new HashSet<string> { ".db", ".part" }, seen);
        Assert.Equal(_bench.Disk.ReadAll(last.Path).Length, last.Bytes);
    }

    [Fact]
    public void A_member_that_gets_a_key_writes_a_backup_at_once_and_its_plain_ones_restore_until_they_expire()
    {
        var plain = _member.Days(2);
        UseKeyFile(_member, KeyFile);

        Assert.NotNull(_member.Poll().Written?.Key);
        Assert.Null(_member.Poll().Written);
        Assert.Equal(plain.Path, Find(KeyFile, plain.Path).Path);
        Assert.Equal(3, BackupListing.Read(_bench.Disk, Folder, Keys(KeyFile)).Lineages.Single().Backups.Count);

        Assert.Equal(_member.Days(2).Path, Find(KeyFile).Path);
        Assert.Equal(3, BackupListing.Read(_bench.Disk, Folder).Problems.Count);
        Assert.Equal(3, _bench.Names.Count);
    }

    [Theory]
    [InlineData("", "Name the file with that key in --backup-key-file")]
    [InlineData(OtherKeyFile, $"which {OtherKeyFile} does not have")]
    public void Without_the_key_no_older_plain_backup_is_restored(string keyFile, string cause)
    {
        var plain = _member.Days(1);
        UseKeyFile(_member, KeyFile);
        var encrypted = _member.Days(1);
        var addedLater = Owner with { Cluster = new ClusterId(8) };

        AssertRefused(() => Find(keyFile));
        AssertRefused(() => Find(keyFile, encrypted.Path));
        AssertRefused(() => BackupSearch.NewerThan(_bench.Disk, Folder, plain, addedLater, Keys(keyFile)));
        var listing = BackupListing.Read(_bench.Disk, Folder, Keys(keyFile));
        Assert.Contains(cause, Assert.Single(listing.Problems).Reason, StringComparison.Ordinal);
        Assert.Contains(cause, Assert.Single(listing.Refusals), StringComparison.Ordinal);
        _bench.Disk.Delete(plain.Path);
        AssertRefused(() => Find(keyFile));

        void AssertRefused(Func<object> restore) => Assert.Contains(cause, Assert.Throws<InvalidDataException>(restore).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]                                            // the file then looks plain
    [InlineData(8)]                                            // the key's id
    [InlineData(20_000)]
    public void A_damaged_encrypted_backup_is_skipped_and_named(int offset)
    {
        UseKeyFile(_member, KeyFile);
        var (older, newer) = (_member.Days(1), _member.Days(1));
        var bytes = _bench.Disk.ReadAll(newer.Path);
        bytes[offset] ^= 1;
        _bench.Disk.Overwrite(newer.Path, bytes);

        var (found, damaged) = BackupSearch.Find(_bench.Disk, Folder, Owner, Keys(KeyFile));

        Assert.Equal((older.Path, newer.FileName), (found.Path, Assert.Single(damaged)));
    }

    [Fact]
    public void The_guard_against_an_empty_start_needs_no_key()
    {
        var settings = new BackupSettings { Directory = Folder };
        var plain = _member.Days(1);
        UseKeyFile(_member, KeyFile);
        var encrypted = _member.Days(1);
        Assert.Equal(encrypted.Name, BackupGuard.Find(_bench.Disk, settings, Owner));
        _bench.Disk.Delete(plain.Path);

        var addedLater = Owner with { Cluster = new ClusterId(8) };
        Assert.Equal(encrypted.Name, BackupGuard.Find(_bench.Disk, settings, addedLater));
        Assert.Equal(encrypted.Name, BackupGuard.Find(_bench.Disk, settings, addedLater with { Token = "first" }));
        Assert.Null(BackupGuard.Find(_bench.Disk, settings, addedLater with { Token = "second" }));
        Assert.Null(BackupGuard.Find(_bench.Disk, settings, addedLater with { PeerUrls = ["http://b:2380"] }));
    }

    [Fact]
    public void The_encrypted_backups_of_another_cluster_are_no_obstacle()
    {
        var neighbor = _bench.Start(Bootstrapped(2), owner: new BackupOwner(new ClusterId(8), ["http://b:2380"]));
        UseKeyFile(neighbor, OtherKeyFile);
        neighbor.Days(1);
        var own = _member.Days(1);
        neighbor.Days(3);

        Assert.Equal(own.Path, Find("").Path);
        Assert.Empty(BackupSearch.NewerThan(_bench.Disk, Folder, own, Owner));
    }

    [Fact]
    public void A_new_key_needs_no_restart_and_backups_of_a_removed_key_are_kept_and_reported()
    {
        UseKeyFile(_member, KeyFile);
        var old = _member.Days(1);
        SetKeys(KeyFile, _otherKey, _key);
        Assert.Equal(Keys(OtherKeyFile).Current, _member.Days(1).Key);
        SetKeys(KeyFile, _otherKey);

        var newest = _member.Days(5);

        Assert.Equal(4, _bench.Names.Count);
        Assert.Equal(old.Path, Assert.Single(_member.Poll().Damaged!).Path);
        Assert.Equal(newest.Path, Find(KeyFile).Path);
        Assert.Empty(BackupSearch.NewerThan(_bench.Disk, Folder, newest, Owner, Keys(KeyFile)));
    }

    [Fact]
    public void Members_with_different_keys_each_keep_their_own_backups()
    {
        var other = _bench.Start(_member.Lineage, keep: 3);
        UseKeyFile(_member, KeyFile);
        UseKeyFile(other, OtherKeyFile);
        for (var round = 0; round < 5; round++)
        {
            _member.Days(1);
            other.Days(1);
        }

        Assert.All([KeyFile, OtherKeyFile], file => Assert.Equal(3, BackupListing.Read(_bench.Disk, Folder, Keys(file)).Lineages.Single().Backups.Count));
    }

    [Fact]
    public void A_leader_without_a_key_stops_writing_plain_backups_beside_a_member_that_encrypts()
    {
        var follower = _bench.Start(_member.Lineage, keep: 3);
        UseKeyFile(follower, KeyFile);
        Assert.NotNull(_member.Poll().Written);
        follower.Poll(isLeader: false);
        _bench.Advance(TimeSpan.FromMinutes(1));
        Assert.NotNull(follower.Poll(isLeader: false).Written);

        _bench.Advance(Day);

        Assert.Contains("give it the same --backup-key-file", _member.Poll().Failure, StringComparison.Ordinal);
        Assert.Equal(2, _bench.Names.Count);
    }

    [Fact]
    public void Only_the_line_none_turns_encryption_off()
    {
        UseKeyFile(_member, KeyFile);
        _member.Days(1);
        SetKeys(KeyFile, "# empty");
        _bench.Advance(Day);
        Assert.Contains("has no key", _member.Poll().Failure, StringComparison.Ordinal);
        Assert.Single(_bench.Names);

        SetKeys(KeyFile, "none", _key);

        Assert.Null(_member.Days(1).Key);
    }

    private static void UseKeyFile(Member member, string path)
    {
        member.KeyFile = path;
        member.Restart();
    }

    private void SetKeys(string path, params string[] lines) => SmallFile.Write(_bench.Disk, path, Encoding.ASCII.GetBytes(string.Join('\n', lines)));

    private BackupKeys Keys(string path) => BackupKeys.Read(_bench.Disk, path);

    private StoredBackup Find(string keyFile, string from = Folder) => BackupSearch.Find(_bench.Disk, from, Owner, Keys(keyFile)).Backup;
}
