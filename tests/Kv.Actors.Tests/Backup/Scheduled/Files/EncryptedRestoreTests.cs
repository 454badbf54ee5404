using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Backups;

/// <summary>Tests whole nodes with a backup key, and without a continuous backup.</summary>
public sealed class EncryptedRestoreTests : IAsyncDisposable
{
    private readonly TestCluster _cluster = new();
    private readonly string _backups, _directory, _keyFile;

    public EncryptedRestoreTests()
    {
        _backups = Directory.CreateDirectory(_cluster.PathOf("backups")).FullName;
        _directory = $"kv.backup {{ directory = {HoconText.Quote(_backups)}, interval = 1s, keep = 0 }}";
        _keyFile = $"kv.backup.continuous.key-file = {HoconText.Quote(_cluster.PathOf("keys"))}";
        File.WriteAllText(_cluster.PathOf("keys"), EncryptedFileTests.Key);
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Scheduled_backups_are_encrypted_and_restore_only_with_the_key()
    {
        await using (var old = await KvNodeTests.StartAsync(_cluster.PathOf("old"), $"{_directory}\n{_keyFile}"))
        {
            await KvNodeTests.PutAsync(old, "password", "swordfish");
            await Eventually.HoldsAsync(() => old.Backup.Status?.Revision == 2);
        }

        Assert.All(Directory.GetFiles(_backups, "*.db"), static file => Assert.Equal(-1, File.ReadAllBytes(file).AsSpan().IndexOf("swordfish"u8)));
        var restore = $"kv.cluster.restore-from = {HoconText.Quote(_backups)}";
        Assert.Contains("this cluster has run before", await RefusalAsync(_directory), StringComparison.Ordinal);
        Assert.Contains("--backup-key-file", await RefusalAsync(restore), StringComparison.Ordinal);

        await _cluster.StartAsync("a", ["a"], more: $"{restore}\n{_keyFile}");
        Assert.Equal("swordfish", await _cluster.GetAsync("a", "password"));
    }

    [Fact]
    public async Task An_unusable_key_file_prevents_the_start()
    {
        File.Delete(_cluster.PathOf("keys"));
        Assert.Contains("the key file", await RefusalAsync($"{_directory}\n{_keyFile}"), StringComparison.Ordinal);
    }

    /// <summary>Without memory for values, they are read from the backup until the first checkpoint has them.</summary>
    [Theory]
    [InlineData("")]
    [InlineData("kv.store.value-memory-bytes = 0")]
    public async Task The_stored_backup_of_version_1_restores(string memory)
    {
        await _cluster.StartAsync("a", ["a"], more: $"kv.cluster.restore-from = {HoconText.Quote(EncryptedFileTests.Stored)}\n{_keyFile}\n{memory}");

        Assert.Equal(("value", new string('x', 70_000)), (await _cluster.GetAsync("a", "small"), await _cluster.GetAsync("a", "large")));
    }

    private async Task<string> RefusalAsync(string settings) =>
        (await Assert.ThrowsAsync<InvalidDataException>(() => KvNodeTests.StartAsync(_cluster.PathOf("new"), settings))).Message;
}
