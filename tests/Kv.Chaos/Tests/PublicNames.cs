using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;

namespace Kv.Chaos.Tests;

/// <summary>Lists the names that other programs can use in an assembly, without loading it.</summary>
internal static class PublicNames
{
    /// <summary>Returns the full names of the public types, and of their public and protected fields and methods. Properties count as methods.</summary>
    public static HashSet<string> Of(string assembly)
    {
        using var file = new PEReader(File.OpenRead(assembly));
        var metadata = file.GetMetadataReader();
        var names = new HashSet<string>();
        foreach (var type in metadata.TypeDefinitions.Select(metadata.GetTypeDefinition))
        {
            if (NameIfPublic(metadata, type) is not { } name)
            {
                continue;
            }

            var fields = type.GetFields().Select(metadata.GetFieldDefinition)
                .Where(static field => (field.Attributes & FieldAttributes.FieldAccessMask) is FieldAttributes.Public or FieldAttributes.Family)
                .Select(static field => field.Name);
            var methods = type.GetMethods().Select(metadata.GetMethodDefinition)
                .Where(static method => (method.Attributes & MethodAttributes.MemberAccessMask) is MethodAttributes.Public or MethodAttributes.Family)
                .Select(static method => method.Name);
            names.UnionWith(fields.Concat(methods).Select(member => $"{name}.{metadata.GetString(member)}").Append(name));
        }

        return names;
    }

    private static string? NameIfPublic(MetadataReader metadata, TypeDefinition type) => (type.Attributes & TypeAttributes.VisibilityMask) switch
    {
        TypeAttributes.Public => $"{metadata.GetString(type.Namespace)}.{metadata.GetString(type.Name)}",
        TypeAttributes.NestedPublic when NameIfPublic(metadata, metadata.GetTypeDefinition(type.GetDeclaringType())) is { } outer =>
            $"{outer}.{metadata.GetString(type.Name)}",
        _ => null,
    };
}
