using Kv.Actors.ContinuousBackups;

namespace Kv.Actors.Backups;

/// <summary>A backup is encrypted with a key that was not given. It is not known to be damaged. The message is a sentence that begins with "it".</summary>
internal sealed class MissingKeyException(EncryptionHeader header, BackupKeys keys) : IOException(keys.WhyMissing(header.Key))
{
    /// <summary>The header, which can be read without the key.</summary>
    public EncryptionHeader Header => header;
}
